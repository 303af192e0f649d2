package pleiad

import "sync"

// A gate keeps a C object alive while calls use it. Copies of a Client or Key share it, so that
// only one of them frees the object. A nil gate is closed.
type gate struct {
	mutex sync.Mutex
	open  bool
	calls sync.WaitGroup
	once  sync.Once
}

func (g *gate) enter() bool {
	if g == nil {
		return false
	}
	g.mutex.Lock()
	defer g.mutex.Unlock()
	if g.open {
		g.calls.Add(1)
	}
	return g.open
}

func (g *gate) leave() { g.calls.Done() }

// close refuses new calls, waits for the others, and frees the object. No caller returns earlier.
func (g *gate) close(free func()) {
	if g == nil {
		return
	}
	g.once.Do(func() {
		g.mutex.Lock()
		g.open = false
		g.mutex.Unlock()
		g.calls.Wait()
		free()
	})
}
