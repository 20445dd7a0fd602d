package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
)

// runProgram runs a program in dir until it exits or the context ends. It passes each line of the standard output to onLine, and
// logs the standard error.
func runProgram(ctx context.Context, dir string, arguments []string, logger *log.Logger, onLine func(string)) error {
	command := exec.CommandContext(ctx, arguments[0], arguments[1:]...)
	command.Dir = dir
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	lines := bufio.NewScanner(must(command.StdoutPipe()))
	messages := bufio.NewScanner(must(command.StderrPipe()))
	check(command.Start())
	var logging sync.WaitGroup
	logging.Go(func() {
		for messages.Scan() {
			logger.Print(messages.Text())
		}
	})
	for lines.Scan() {
		onLine(lines.Text())
	}
	logging.Wait()
	if err := command.Wait(); err != nil {
		return fmt.Errorf("%s: %w", filepath.Base(arguments[0]), err)
	}
	return nil
}
