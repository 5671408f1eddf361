package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"
)

const startTimeout = 20 * time.Second

// server is a process that can be killed and started again on the same address and data.
type server struct {
	command   []string
	address   string
	directory string
	process   *exec.Cmd
}

func startServer(command []string) (*server, error) {
	directory, err := os.MkdirTemp("", "reefkv-etcd-")
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &server{address: listener.Addr().String(), directory: directory}
	listener.Close()
	for _, argument := range command {
		argument = strings.ReplaceAll(argument, "DIR", directory)
		s.command = append(s.command, strings.ReplaceAll(argument, "ADDR", s.address))
	}
	return s, s.start()
}

func (s *server) start() error {
	s.process = exec.Command(s.command[0], s.command[1:]...)
	if err := s.process.Start(); err != nil {
		return err
	}
	for deadline := time.Now().Add(startTimeout); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		if connection, err := net.Dial("tcp", s.address); err == nil {
			connection.Close()
			return nil
		}
	}
	return fmt.Errorf("%s does not listen on %s", s.command[0], s.address)
}

// kill ends the process without any chance to finish its work.
func (s *server) kill() {
	_ = s.process.Process.Kill()
	_ = s.process.Wait()
}

func (s *server) remove() {
	s.kill()
	_ = os.RemoveAll(s.directory)
}
