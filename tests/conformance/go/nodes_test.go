package main

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"shardbus"
)

type node struct {
	address string
	process *exec.Cmd
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func patience(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func storeFlag(t *testing.T) string { return "--store=sqlite:" + t.TempDir() + "/store.db" }

func startNode(t *testing.T, flags ...string) node {
	return startNodeAt(t, "tcp://127.0.0.1:0", flags...)
}

func startNodeAt(t *testing.T, address string, flags ...string) node {
	process := exec.Command(filepath.Join(os.Getenv("SHARDBUS_BIN_DIR"), "shardbusd"),
		append(flags, "--listen="+address, "--log-level=warn", "--store-timeout=30s")...)
	process.Env, process.Stderr = programEnvironment(), os.Stderr
	stdout, err := process.StdoutPipe()
	check(t, err)
	check(t, process.Start())
	t.Cleanup(func() { _, _ = process.Process.Kill(), process.Wait() })
	line, err := bufio.NewReader(stdout).ReadString('\n')
	check(t, err)
	return node{regexp.MustCompile(` listen=(\S+)`).FindStringSubmatch(line)[1], process}
}

func (n node) signal(t *testing.T, number syscall.Signal) {
	check(t, n.process.Process.Signal(number))
}

func connect(t *testing.T, addresses ...string) *shardbus.Client {
	client, err := shardbus.Connect(patience(t), shardbus.Config{Addresses: addresses})
	check(t, err)
	t.Cleanup(func() { check(t, client.Close(patience(t))) })
	return client
}

func host(t *testing.T, hosted shardbus.Hosted, addresses ...string) *shardbus.Worker {
	worker, err := shardbus.StartWorker(patience(t), shardbus.Config{Addresses: addresses},
		hosted, hosted) // a repeat is allowed
	check(t, err)
	t.Cleanup(func() { _ = worker.Stop(patience(t)) })
	return worker
}

func expect[R comparable](t *testing.T, to shardbus.Ref, method string, payload any, want R) {
	t.Helper()
	if got, err := shardbus.Ask[R](patience(t), to, method, payload); err != nil || got != want {
		t.Fatalf("%s: got %v, %v; want %v", method, got, err, want)
	}
}

// The programs reject unknown SHARDBUS_ variables, but need the options of the sanitizers.
func programEnvironment() []string {
	kept := []string{}
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "SHARDBUS_") {
			kept = append(kept, variable)
		}
	}
	return kept
}
