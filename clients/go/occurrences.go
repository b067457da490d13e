package tepui

import (
	"crypto/sha256"
	"sync"
)

// occurrence tells a task without an ID from the equal ones. The masters derive the ID from both fields.
type occurrence struct {
	identity [sha256.Size]byte
	number   uint32
}

// occurrences numbers a replica's equal tasks. It reuses the number of a forgotten task, and that of a call whose context
// has ended, so that the repeated call has the same ID.
type occurrences struct {
	mu       sync.Mutex
	counts   map[[sha256.Size]byte]uint32
	released map[[sha256.Size]byte][]uint32
	byID     map[string]occurrence
}

func newOccurrences() *occurrences {
	return &occurrences{counts: map[[sha256.Size]byte]uint32{}, released: map[[sha256.Size]byte][]uint32{}, byID: map[string]occurrence{}}
}

func (o *occurrences) next(identity [sha256.Size]byte) *occurrence {
	o.mu.Lock()
	defer o.mu.Unlock()
	if free := o.released[identity]; len(free) > 0 {
		o.released[identity] = free[1:]
		return &occurrence{identity, free[0]}
	}
	o.counts[identity]++
	return &occurrence{identity, o.counts[identity] - 1}
}

// settle ends the call that took this occurrence, which is nil if the task had an ID.
func (o *occurrences) settle(taken *occurrence, id string, wasGivenUp bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if taken != nil && wasGivenUp {
		o.released[taken.identity] = append(o.released[taken.identity], taken.number)
	} else if taken != nil && id != "" {
		o.byID[id] = *taken
	}
}

func (o *occurrences) forgotten(id string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if taken, ok := o.byID[id]; ok {
		delete(o.byID, id)
		o.released[taken.identity] = append(o.released[taken.identity], taken.number)
	}
}
