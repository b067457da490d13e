package main

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"tepui.invalid/tepui"
	pb "tepui.invalid/tepui/proto/tepui/v1"
)

type schedulerServer struct {
	config    tepui.Config
	scheduler atomic.Pointer[tepui.Scheduler]
}

func serveScheduler(config tepui.Config) {
	server := &schedulerServer{config: config}
	serve(server.run)
	if s := server.scheduler.Load(); s != nil {
		s.Close()
	}
}

func (server *schedulerServer) run(ctx context.Context, r request) (fields, error) {
	s := server.scheduler.Load()
	switch r.Op {
	case "start":
		return server.opened(tepui.StartScheduler(ctx, server.config, r.options()))
	case "connect":
		return server.opened(tepui.ConnectScheduler(ctx, server.config, r.options()))
	case "run":
		return resultFields(s.Run(ctx, r.task(r.Spec)))
	case "submit":
		id, err := s.Submit(ctx, r.task(r.Spec))
		return fields{"task": id}, err
	case "result":
		return resultFields(s.Result(ctx, r.Task))
	case "race":
		var ids []string
		for _, spec := range r.Specs {
			ids = append(ids, must(s.Submit(ctx, r.task(spec))))
		}
		first, err := s.First(ctx, ids...)
		return fields{"task": first.GetId()}, err
	case "tasks":
		var phases []tepui.Phase
		if r.State != "" {
			phases = append(phases, tepui.Phase(pb.ScheduledTaskInfo_Phase_value[strings.ToUpper(r.State)]))
		}
		ids := []string{}
		for task, err := range s.Tasks(ctx, phases...) {
			if err != nil {
				return nil, err
			}
			ids = append(ids, task.Id)
		}
		return fields{"tasks": ids}, nil
	case "cancel":
		return fields{}, s.Cancel(ctx, r.Task)
	case "forget":
		return fields{}, s.Forget(ctx, r.Task)
	case "finish":
		return fields{}, s.Finish(ctx, 0)
	case "remove":
		return fields{}, s.Remove(ctx)
	case "put":
		_, err := s.Tree.Put(ctx, r.Path, []byte(r.Data))
		return fields{}, err
	case "counts":
		c := s.Counts()
		return fields{"waiting": c.Waiting, "running": c.Running, "uncommitted": c.Uncommitted, "succeeded": c.Succeeded, "failed": c.Failed}, nil
	case "upload":
		file, err := s.Upload(ctx, r.Path)
		return fields{"file": fileFields(file)}, err
	case "download":
		return fields{}, s.Download(ctx, r.File, r.Path)
	case "logs":
		logs, err := s.Logs(ctx, r.Task)
		return fields{"text": string(logs.GetStdout())}, err
	}
	if <-s.Done(); s.Err() == nil {
		return fields{"code": nil}, nil
	}
	return fields{"code": s.Err().(*tepui.Error).Code}, nil
}

func (server *schedulerServer) opened(s *tepui.Scheduler, err error) (fields, error) {
	if err != nil {
		return nil, err
	}
	server.scheduler.Store(s)
	return fields{"dataPath": s.DataPath(), "finished": s.IsFinished()}, nil
}

func (r request) options() tepui.SchedulerOptions {
	return tepui.SchedulerOptions{Name: r.Name, User: "nobody", MaxRunning: r.MaxRunning, Run: r.Run}
}

func (r request) task(task tepui.Task) tepui.Task {
	if task.CPUs, task.MemMB = taskCPUs, taskMemMB; r.WithLaunch != "" {
		task.WithLaunch = []tepui.Op{tepui.CreateOp(r.WithLaunch, []byte("launched"))}
	}
	if r.WithResult != "" {
		task.WithResult = func(_ context.Context, result *tepui.TaskResult) ([]tepui.Op, error) {
			return []tepui.Op{tepui.CreateOp(r.WithResult, []byte(result.State))}, nil
		}
	}
	return task
}

func resultFields(result *tepui.TaskResult, err error) (fields, error) {
	if err != nil && !errors.Is(err, tepui.ErrTaskFailed) {
		return nil, err
	}
	outputs := fields{}
	for path, file := range result.Outputs {
		outputs[path] = fileFields(file)
	}
	reply := fields{
		"task": result.Id, "state": result.State, "attempts": result.Attempts, "exitCode": result.ExitCode,
		"cancelled": result.Cancelled, "value": nil, "stderr": result.Stderr, "outputs": outputs,
	}
	if result.Value != nil {
		reply["value"] = string(result.Value)
	}
	return reply, nil
}

func fileFields(file *tepui.File) fields {
	return fields{"sha256": file.GetSha256(), "size": file.GetSize(), "directory": file.GetDirectory(), "executable": file.GetExecutable()}
}
