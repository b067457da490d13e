package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"tepui.invalid/tepui"
)

type treeServer struct {
	tree          *tepui.Tree
	grants        sync.Map // from a request's id to its heldGrant
	registrations sync.Map // from a request's id to its Registration
}

type heldGrant struct {
	*tepui.Grant
	stopReporting func() bool
}

func serveTree(config tepui.Config) {
	s := &treeServer{tree: must(tepui.NewTree(config))}
	serve(s.run)
	s.tree.Close()
}

func (s *treeServer) run(ctx context.Context, r request) (fields, error) {
	data := []byte(r.Data)
	switch r.Op {
	case "create":
		var options []tepui.CreateOption
		if r.Sequential {
			options = append(options, tepui.Sequential())
		}
		if r.Ephemeral {
			options = append(options, tepui.Ephemeral())
		}
		if r.Parents {
			options = append(options, tepui.Parents())
		}
		result, err := s.tree.Create(ctx, r.Path, data, options...)
		return fields{"path": result.GetPath()}, err
	case "get":
		znode, err := s.tree.Get(ctx, r.Path)
		return fields{"data": string(znode.GetData()), "version": znode.GetStat().GetVersion()}, err
	case "set":
		when := tepui.AnyVersion
		if r.Version != nil {
			when = tepui.IfVersion(*r.Version)
		}
		result, err := s.tree.Set(ctx, r.Path, data, when)
		return fields{"version": result.GetStat().GetVersion()}, err
	case "put":
		result, err := s.tree.Put(ctx, r.Path, data)
		return fields{"version": result.GetStat().GetVersion()}, err
	case "delete-all":
		return fields{}, s.tree.DeleteAll(ctx, r.Path)
	case "transaction":
		_, err := s.tree.Transact(ctx, slices.Repeat([]tepui.Op{tepui.ExistsOp(r.Path, tepui.AnyVersion)}, r.Count)...)
		return fields{}, err
	case "subtree":
		subtree, err := s.tree.ReadSubtree(ctx, r.Path)
		if err != nil {
			return nil, err
		}
		return fields{"znodes": dataByPath(subtree.Znodes)}, nil
	case "register":
		registration, err := s.tree.Register(ctx, r.Path, data)
		s.registrations.Store(r.ID, registration)
		return fields{}, err
	case "delete":
		return fields{}, s.tree.Delete(ctx, r.Path, tepui.AnyVersion)
	case "children":
		children, err := s.tree.Children(ctx, r.Path)
		return fields{"children": append([]string{}, children...)}, err
	case "lock", "semaphore", "campaign":
		return nil, s.contend(ctx, r)
	case "release":
		return fields{}, s.release(r)
	case "fenced-set":
		_, err := s.tree.Transact(ctx, s.grant(r).Fence(), tepui.SetOp(r.Path, data, tepui.AnyVersion))
		return fields{}, err
	case "leader":
		leader, err := s.tree.Leader(ctx, r.Path)
		if leader == nil {
			return fields{"data": nil}, err
		}
		return fields{"data": string(leader.Data)}, nil
	}
	stale := make(chan bool)
	watch := s.tree.WatchSubtree(ctx, r.Path,
		tepui.OnStale(func(error) { stale <- true }), tepui.OnCurrent(func() { stale <- false }))
	for {
		select {
		case isStale := <-stale:
			reply(r.ID, fields{"stale": isStale})
		case update, ok := <-watch.C:
			if !ok {
				return nil, watch.Err()
			}
			reply(r.ID, updateFields(update))
		}
	}
}

func (s *treeServer) release(r request) (err error) {
	if registration, ok := s.registrations.Load(r.Grant); ok {
		err = registration.(*tepui.Registration).Release()
	} else {
		s.grant(r).stopReporting()
		err = s.grant(r).Release()
	}
	if errors.Is(err, tepui.ErrZnodeSessionLost) {
		return nil // The suite has no reply for a znode that goes with its session.
	}
	return err
}

func (s *treeServer) grant(r request) heldGrant {
	grant, _ := s.grants.Load(r.Grant)
	return grant.(heldGrant)
}

func (s *treeServer) contend(ctx context.Context, r request) (err error) {
	var grant *tepui.Grant
	var options []tepui.LockOption
	if r.Shared {
		options = append(options, tepui.Shared())
	}
	triesOnce := r.TimeoutMs != nil && *r.TimeoutMs == 0
	if r.TimeoutMs != nil && !triesOnce {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, time.Duration(*r.TimeoutMs)*time.Millisecond)
		defer cancel()
	}
	switch {
	case r.Op == "campaign":
		grant, err = s.tree.Campaign(ctx, r.Path, []byte(r.Data))
	case r.Op == "semaphore" && triesOnce:
		grant, err = s.tree.TrySemaphore(ctx, r.Path, r.Limit)
	case r.Op == "semaphore":
		grant, err = s.tree.Semaphore(ctx, r.Path, r.Limit)
	case triesOnce:
		grant, err = s.tree.TryLock(ctx, r.Path, options...)
	default:
		grant, err = s.tree.Lock(ctx, r.Path, options...)
	}
	if err != nil {
		return err
	}
	replied := make(chan struct{})
	defer close(replied)
	s.grants.Store(r.ID, heldGrant{grant, context.AfterFunc(grant.Context(), func() {
		<-replied
		reply(r.ID, fields{"lost": true})
	})})
	reply(r.ID, fields{"token": grant.Token})
	return nil
}

func dataByPath(znodes []*tepui.Znode) fields {
	data := fields{}
	for _, znode := range znodes {
		data[znode.Path] = string(znode.Data)
	}
	return data
}

func updateFields(update tepui.Update) fields {
	if update.IsState {
		return fields{"index": update.Index, "state": dataByPath(update.Znodes)}
	}
	var changes [][2]any
	for _, change := range update.Changes {
		pair := [2]any{change.Znode.Path, nil}
		if change.Kind != tepui.Deleted {
			pair[1] = string(change.Znode.Data)
		}
		changes = append(changes, pair)
	}
	return fields{"index": update.Index, "changes": changes}
}
