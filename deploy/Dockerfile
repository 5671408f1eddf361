# Build the image with `docker build --file deploy/Dockerfile --tag reefkv .`
#
# Without arguments, a container runs a whole cluster for development and CI, with its data in the volume:
#   docker run --rm --publish 127.0.0.1:2379:2379 --publish 127.0.0.1:20160:20160 reefkv
# With arguments, it runs that command: `node …`, `scheduler …`, `store …` or `ctl …`. See compose.yaml.
FROM node:26-trixie-slim AS build
WORKDIR /reefkv
COPY . .
RUN npm install --global --allow-scripts=bun "$(node -p 'require("./package.json").packageManager')" \
  && bun install --frozen-lockfile \
  && bun run executable "linux-$(node -p process.arch)" out/reefkv

FROM debian:trixie-slim
# A new volume gets the owner of the folder that it covers. Other folders for data must belong to user 10001.
RUN useradd --uid 10001 --home-dir /var/lib/reefkv reefkv \
  && install --directory --owner reefkv --group reefkv /var/lib/reefkv
COPY --from=build /reefkv/out/reefkv /usr/local/bin/reefkv
USER reefkv
WORKDIR /var/lib/reefkv
EXPOSE 2379 20160
VOLUME /var/lib/reefkv
ENTRYPOINT ["reefkv"]
# The default cluster has one store, because each store needs its own published port.
# It has no authentication, so publish its ports only on 127.0.0.1.
CMD ["start", "--stores", "1", "--data", "/var/lib/reefkv", "--host", "0.0.0.0", "--insecure", "--advertise", "127.0.0.1", "--store-port", "20160"]
