// Closed-loop load generator for coordination services: etcd or ZooKeeper.
// bench -kind etcd -ep 127.0.0.1:2379,... -op put|get|watch -c 64 -conns 8 -secs 5 -size 256
// Prints one JSON line. Every op is one request awaiting its answer (no batching by the generator).
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	kind  = flag.String("kind", "etcd", "etcd|zk")
	eps   = flag.String("ep", "127.0.0.1:2379", "endpoints")
	op    = flag.String("op", "put", "put|get|sget|watch; zk: create|set|get|syncget")
	conc  = flag.Int("c", 1, "concurrent closed-loop clients")
	conns = flag.Int("conns", 0, "connections (default min(c,32))")
	secs  = flag.Float64("secs", 5, "measured seconds")
	size  = flag.Int("size", 256, "value bytes")
	nw    = flag.Int("watchers", 100, "watchers for op=watch")
	rate  = flag.Int("rate", 0, "writes/s for op=watch; 0 = closed loop with -c writers")
)

type quiet struct{}

func (quiet) Printf(string, ...interface{}) {}

func die(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func pct(s []int64, p float64) float64 {
	if len(s) == 0 {
		return 0
	}
	i := int(float64(len(s)-1) * p)
	return float64(s[i]) / 1e6
}

func out(m map[string]any) {
	b, _ := json.Marshal(m)
	fmt.Println(string(b))
}

// loop runs f in conc goroutines for a warm-up and then for secs seconds.
func loop(f func(w, i int) error) {
	warm := 700 * time.Millisecond
	start := time.Now().Add(warm)
	end := start.Add(time.Duration(*secs * float64(time.Second)))
	lat := make([][]int64, *conc)
	var errs int64
	var wg sync.WaitGroup
	for w := 0; w < *conc; w++ {
		wg.Add(1)
		go func(w int) {
			defer wg.Done()
			for i := 0; ; i++ {
				t := time.Now()
				if t.After(end) {
					return
				}
				err := f(w, i)
				if err != nil {
					atomic.AddInt64(&errs, 1)
					continue
				}
				d := time.Since(t)
				if t.After(start) && t.Add(d).Before(end) {
					lat[w] = append(lat[w], int64(d))
				}
			}
		}(w)
	}
	wg.Wait()
	var all []int64
	for _, l := range lat {
		all = append(all, l...)
	}
	sort.Slice(all, func(i, j int) bool { return all[i] < all[j] })
	out(map[string]any{"kind": *kind, "op": *op, "c": *conc, "conns": *conns, "size": *size, "n": len(all), "errs": errs,
		"per_s": float64(len(all)) / *secs, "p50_ms": pct(all, .5), "p99_ms": pct(all, .99), "max_ms": pct(all, 1)})
}

func main() {
	flag.Parse()
	if *conns == 0 {
		*conns = *conc
		if *conns > 32 {
			*conns = 32
		}
	}
	val := strings.Repeat("v", *size)
	list := strings.Split(*eps, ",")
	if *kind == "etcd" {
		etcd(list, val)
	} else {
		zoo(list, []byte(val))
	}
}

func etcd(list []string, val string) {
	ctx := context.Background()
	cs := make([]*clientv3.Client, *conns)
	for i := range cs {
		// one endpoint each, spread over the members
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{list[i%len(list)]}, DialTimeout: 5 * time.Second})
		die(err)
		cs[i] = c
	}
	_, err := cs[0].Put(ctx, "k/0/0", val)
	die(err)
	switch *op {
	case "put":
		loop(func(w, i int) error {
			_, e := cs[w%*conns].Put(ctx, fmt.Sprintf("k/%d/%d", w, i%1000), val)
			return e
		})
	case "get":
		loop(func(w, i int) error { _, e := cs[w%*conns].Get(ctx, "k/0/0"); return e })
	case "sget":
		loop(func(w, i int) error { _, e := cs[w%*conns].Get(ctx, "k/0/0", clientv3.WithSerializable()); return e })
	case "watch":
		var ev int64
		var mu sync.Mutex
		var lats []int64
		wctx, cancel := context.WithCancel(ctx)
		var ready sync.WaitGroup
		for i := 0; i < *nw; i++ {
			ready.Add(1)
			go func(i int) {
				ch := cs[i%*conns].Watch(wctx, "w/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
				first := true
				for r := range ch {
					if first {
						first = false
						ready.Done()
					}
					now := time.Now().UnixNano()
					for _, e := range r.Events {
						atomic.AddInt64(&ev, 1)
						if i%10 == 0 {
							var ts int64
							fmt.Sscanf(string(e.Kv.Value), "%d", &ts)
							mu.Lock()
							lats = append(lats, now-ts)
							mu.Unlock()
						}
					}
				}
			}(i)
		}
		ready.Wait()
		watchLoop(&ev, &mu, &lats, func(w, i int, v string) error {
			_, e := cs[w%*conns].Put(ctx, fmt.Sprintf("w/%d", w), v)
			return e
		})
		cancel()
	}
}

func watchLoop(ev *int64, mu *sync.Mutex, lats *[]int64, put func(w, i int, v string) error) {
	end := time.Now().Add(time.Duration(*secs * float64(time.Second)))
	var wg sync.WaitGroup
	var writes int64
	t0 := time.Now()
	for w := 0; w < *conc; w++ {
		wg.Add(1)
		go func(w int) {
			defer wg.Done()
			for i := 0; time.Now().Before(end); i++ {
				v := fmt.Sprintf("%d", time.Now().UnixNano())
				v += strings.Repeat(" ", *size-len(v))
				if put(w, i, v) == nil {
					atomic.AddInt64(&writes, 1)
				}
				if *rate > 0 {
					time.Sleep(time.Duration(float64(*conc) / float64(*rate) * 1e9))
				}
			}
		}(w)
	}
	wg.Wait()
	el := time.Since(t0).Seconds()
	got := atomic.LoadInt64(ev)
	want := writes * int64(*nw)
	for dl := time.Now().Add(20 * time.Second); atomic.LoadInt64(ev) < want && time.Now().Before(dl); {
		time.Sleep(20 * time.Millisecond)
	}
	drain := time.Since(t0).Seconds()
	mu.Lock()
	defer mu.Unlock()
	sort.Slice(*lats, func(i, j int) bool { return (*lats)[i] < (*lats)[j] })
	out(map[string]any{"kind": *kind, "op": "watch", "watchers": *nw, "writers": *conc, "writes": writes, "writes_per_s": float64(writes) / el,
		"events_in_window": got, "events_total": atomic.LoadInt64(ev), "events_expected": want, "events_per_s": float64(atomic.LoadInt64(ev)) / drain,
		"lag_s": drain - el, "p50_ms": pct(*lats, .5), "p99_ms": pct(*lats, .99)})
}

func zoo(list []string, val []byte) {
	cs := make([]*zk.Conn, *conns)
	for i := range cs {
		c, _, err := zk.Connect([]string{list[i%len(list)]}, 15*time.Second, zk.WithLogger(quiet{}))
		die(err)
		cs[i] = c
	}
	acl := zk.WorldACL(zk.PermAll)
	mk := func(p string) {
		if _, err := cs[0].Create(p, val, 0, acl); err != nil && err != zk.ErrNodeExists {
			die(err)
		}
	}
	mk("/k")
	run := fmt.Sprintf("/r%d", time.Now().UnixNano())
	switch *op {
	case "create":
		mk(run)
		for w := 0; w < *conc; w++ {
			mk(fmt.Sprintf("%s/%d", run, w))
		}
		loop(func(w, i int) error {
			_, e := cs[w%*conns].Create(fmt.Sprintf("%s/%d/%d", run, w, i), val, 0, acl)
			return e
		})
	case "set":
		for w := 0; w < *conc; w++ {
			mk(fmt.Sprintf("/k/%d", w))
		}
		loop(func(w, i int) error { _, e := cs[w%*conns].Set(fmt.Sprintf("/k/%d", w), val, -1); return e })
	case "get":
		loop(func(w, i int) error { _, _, e := cs[w%*conns].Get("/k"); return e })
	case "syncget": // sync then get: ZooKeeper's linearizable read
		loop(func(w, i int) error {
			c := cs[w%*conns]
			if _, e := c.Sync("/k"); e != nil {
				return e
			}
			_, _, e := c.Get("/k")
			return e
		})
	}
	for _, c := range cs {
		c.Close()
	}
}
