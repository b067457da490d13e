package tepui

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"
)

// maxQueuedNotices is how many notices may wait for the program's function. Further ones are dropped.
const maxQueuedNotices = 1000

// reporter calls OnNotice and OnProgress on a goroutine of its own, so that a slow function delays no result.
type reporter struct {
	options       SchedulerOptions
	wake, stopped chan struct{}

	mu       sync.Mutex
	notices  []Notice
	state    string // the kind of the latest notice about the program's own state
	counts   Counts
	stopping bool
}

// statusLine is the last line of a terminal. Notices are printed above it.
var statusLine struct {
	sync.Mutex
	text string
}

func startReporter(options SchedulerOptions) *reporter {
	r := &reporter{options: options, wake: make(chan struct{}, 1), stopped: make(chan struct{})}
	if options.OnNotice == nil {
		r.options.OnNotice = func(notice Notice) { printAboveStatus(options.Name + ": " + notice.Message) }
	}
	if options.OnProgress == nil {
		r.options.OnProgress = func(c Counts) {
			open := fmt.Sprintf("%d running, %d waiting", c.Running, c.Waiting)
			if c.Uncommitted > 0 {
				open += fmt.Sprintf(", %d uncommitted", c.Uncommitted)
			}
			showStatus(fmt.Sprintf("%s: %d done, %s, %d failed", options.Name, c.Succeeded, open, c.Failed))
		}
	}
	go r.run()
	return r
}

func (r *reporter) run() {
	defer close(r.stopped)
	defer showStatus("")
	var reported Counts
	for range r.wake {
		r.mu.Lock()
		notices, counts, stopping := r.notices, r.counts, r.stopping
		r.notices = nil
		r.mu.Unlock()
		for _, notice := range notices {
			r.options.OnNotice(notice)
		}
		if counts != reported {
			reported = counts
			r.options.OnProgress(counts)
		}
		if stopping {
			return
		}
	}
}

func (r *reporter) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	r.notices = r.notices[:min(len(r.notices), maxQueuedNotices)]
	signal(r.wake)
}

func (r *reporter) notify(notice Notice) { r.update(func() { r.notices = append(r.notices, notice) }) }

// notifyState reports that the program is a standby or in trouble, unless that is known.
func (r *reporter) notifyState(notice Notice) {
	r.update(func() {
		if r.state != notice.Kind {
			r.state, r.notices = notice.Kind, append(r.notices, notice)
		}
	})
}

// serving reports the counts of a reply, and the end of a standby's wait or of trouble.
func (r *reporter) serving(counts Counts, isActive bool) {
	r.update(func() {
		if r.counts = counts; r.state != "" && isActive {
			r.state, r.notices = "", append(r.notices, Notice{Kind: "active", Message: "this program is now active"})
		}
	})
}

var plainWord = regexp.MustCompile(`^[\w./:@-]+$`)

func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

func (r *reporter) cancelCommand() string {
	name := shellWord(r.options.Name)
	if r.options.Principal != "" {
		name += " --principal " + shellWord(r.options.Principal)
	}
	return "tepui schedulers cancel " + name + " --all"
}

func (r *reporter) notifyOpenTasks(count int) {
	r.notify(Notice{Kind: "detached", Message: fmt.Sprintf(
		"its open tasks (%d) go on without this program; to cancel them, run: %s", count, r.cancelCommand())})
}

func (r *reporter) notifyEarlierResults(count uint64) {
	results := "results"
	if count == 1 {
		results = "result"
	}
	r.notify(Notice{Kind: "reuse", Message: fmt.Sprintf(
		"took %d %s from earlier runs; give Reuse: new(false) to a task that must run every time", count, results)})
}

// stop waits for the last reports, but not for ever, because the program's function may itself be closing the Scheduler.
func (r *reporter) stop() {
	r.update(func() { r.stopping = true })
	waitAtMost(r.stopped, time.Second)
}

// showStatus replaces the status line, if standard error is a terminal.
func showStatus(text string) {
	if info, err := os.Stderr.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 || os.Getenv("TERM") == "dumb" {
		return
	}
	statusLine.Lock()
	defer statusLine.Unlock()
	if text != statusLine.text {
		statusLine.text = text
		// The cursor returns to the start, so that the program's own output overwrites the line.
		fmt.Fprint(os.Stderr, "\r\x1b[K"+text+"\r")
	}
}

func printAboveStatus(line string) {
	statusLine.Lock()
	defer statusLine.Unlock()
	if statusLine.text == "" {
		fmt.Fprintln(os.Stderr, line)
	} else {
		fmt.Fprint(os.Stderr, "\r\x1b[K"+line+"\n"+statusLine.text+"\r")
	}
}
