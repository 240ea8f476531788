// A store of registers with a cache, and with a race: a read fills the cache after it has let go of the lock.
// If a whole write fits in between, the old value stays in the cache.
package main

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var (
	log    = must(os.OpenFile("log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	lock   sync.Mutex
	values = map[string]string{}
	cache  sync.Map
)

func read(key string) any {
	if value, isCached := cache.Load(key); isCached {
		return value
	}
	lock.Lock()
	value := cmp.Or(values[key], "null")
	lock.Unlock()
	fmt.Println("cache miss:", key)
	cache.Store(key, value)
	return value
}

func write(key, value string) {
	lock.Lock()
	defer lock.Unlock()
	must(fmt.Fprintf(log, "\n%s %s ;", key, value))
	must(0, log.Sync())
	values[key] = value
	cache.Delete(key)
}

func main() {
	for _, line := range strings.Split(string(must(os.ReadFile("log"))), "\n") {
		if words := strings.Split(line, " "); len(words) == 3 {
			values[words[0]] = words[1]
		}
	}
	must(0, log.Sync())
	panic(http.ListenAndServe(":8080", http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		if words := strings.Split(request.URL.Path, "/"); len(words) == 3 {
			write(words[1], words[2])
		} else {
			fmt.Fprint(response, read(words[1]))
		}
	})))
}
