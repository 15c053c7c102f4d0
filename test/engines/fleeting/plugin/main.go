// A fleeting plugin for tests, whose instances are local processes. All of its state is in one folder, so that the
// plugins of several members share a group, as they would in a cloud.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/hashicorp/go-hclog"
	"gitlab.com/gitlab-org/fleeting/fleeting/plugin"
	"gitlab.com/gitlab-org/fleeting/fleeting/provider"
)

type group struct {
	Folder string `json:"folder"`
	// Template is a shell script that an instance runs at its start, with INSTANCE and INSTANCE_FOLDER set.
	Template string `json:"template"`
	// KeyFile has the key that the SSH server accepts.
	KeyFile string `json:"key_file"`

	settings provider.Settings
	// size has no lock, and Increase derives the group's new size from it, as in the plugin for AWS.
	size int
}

func (g *group) path(parts ...string) string {
	return filepath.Join(append([]string{g.Folder}, parts...)...)
}

// takeFault reports whether the test has asked for this fault, which then happens once.
func (g *group) takeFault(name string) bool {
	return os.Remove(g.path("fault-"+name)) == nil
}

// pidOf returns the process of an instance, or 0 if that has ended.
func (g *group) pidOf(id string) int {
	text, _ := os.ReadFile(g.path("instances", id, "pid"))
	pid, _ := strconv.Atoi(string(text))
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil || strings.Contains(string(stat), ") Z ") {
		return 0
	}
	return pid
}

func (g *group) Init(_ context.Context, _ hclog.Logger, settings provider.Settings) (provider.ProviderInfo, error) {
	g.settings = settings
	info := provider.ProviderInfo{ID: "test", MaxSize: 10}
	if g.Folder == "" {
		return info, errors.New("folder is required")
	}
	return info, errors.Join(
		os.MkdirAll(g.path("instances"), 0o700),
		os.MkdirAll(g.path("created"), 0o700),
		os.WriteFile(g.path("plugin-pid"), []byte(strconv.Itoa(os.Getpid())), 0o600),
	)
}

func (g *group) Update(_ context.Context, report func(string, provider.State)) error {
	entries, err := os.ReadDir(g.path("instances"))
	g.size = len(entries)
	for _, entry := range entries {
		if g.pidOf(entry.Name()) == 0 {
			report(entry.Name(), provider.StateTimeout)
		} else {
			report(entry.Name(), provider.StateRunning)
		}
	}
	return err
}

func (g *group) create() error {
	folder, err := os.MkdirTemp(g.path("created"), "i-")
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(folder, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	id := filepath.Base(folder)
	command := exec.Command("sh", "-c", g.Template)
	command.Env = append(os.Environ(), "INSTANCE="+id, "INSTANCE_FOLDER="+folder)
	command.Stdout, command.Stderr = log, log
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := command.Start(); err != nil {
		return err
	}
	go command.Wait()
	if err := os.WriteFile(filepath.Join(folder, "pid"), []byte(strconv.Itoa(command.Process.Pid)), 0o600); err != nil {
		return err
	}
	return os.Symlink(folder, g.path("instances", id))
}

func (g *group) Increase(_ context.Context, count int) (int, error) {
	// As in Hetzner's plugin, only the process that was started last has a valid key.
	if owner, _ := os.ReadFile(g.path("plugin-pid")); string(owner) != strconv.Itoa(os.Getpid()) {
		return 0, errors.New("the SSH key does not exist")
	}
	desired := g.size + count
	if g.takeFault("surplus") {
		desired++
	}
	entries, err := os.ReadDir(g.path("instances"))
	if err != nil {
		return 0, err
	}
	for made := range desired - len(entries) {
		if err := g.create(); err != nil {
			return made, err
		}
	}
	if g.takeFault("crash") {
		os.Exit(2)
	}
	if g.takeFault("error") {
		return count, errors.New("the cloud failed halfway")
	}
	g.size += count
	return count, nil
}

func (g *group) Decrease(_ context.Context, ids []string) ([]string, error) {
	var removed []string
	for _, id := range ids {
		if pid := g.pidOf(id); pid != 0 {
			if err := syscall.Kill(-pid, syscall.SIGKILL); err != nil {
				return removed, err
			}
		}
		if err := os.Remove(g.path("instances", id)); err != nil {
			return removed, err
		}
		g.size--
		removed = append(removed, id)
	}
	return removed, nil
}

func (g *group) ConnectInfo(_ context.Context, id string) (provider.ConnectInfo, error) {
	info := provider.ConnectInfo{ConnectorConfig: g.settings.ConnectorConfig, ID: id}
	if g.KeyFile == "" {
		return info, nil
	}
	key, err := os.ReadFile(g.KeyFile)
	info.Protocol, info.Key, info.InternalAddr = provider.ProtocolSSH, key, "127.0.0.1"
	return info, err
}

func (g *group) Heartbeat(context.Context, string) error { return nil }

func (g *group) Suspend(context.Context, []string) ([]string, error) {
	return nil, provider.ErrSuspendResumeNotSupported
}

func (g *group) Resume(context.Context, []string) ([]string, error) {
	return nil, provider.ErrSuspendResumeNotSupported
}

func (g *group) Shutdown(context.Context) error { return os.Remove(g.path("plugin-pid")) }

func main() {
	plugin.Serve(&group{})
}
