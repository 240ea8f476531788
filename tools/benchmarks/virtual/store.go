// A store of registers over HTTP. It syncs each write to a log.
package main

import (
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

func main() {
	log := must(os.OpenFile("log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600))
	values := map[string]string{}
	for _, line := range strings.Split(string(must(os.ReadFile("log"))), "\n") {
		if words := strings.Split(line, " "); len(words) == 3 {
			values[words[0]] = words[1]
		}
	}
	must(0, log.Sync())
	var lock sync.Mutex
	panic(http.ListenAndServe(":8080", http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		words := strings.Split(request.URL.Path, "/")
		lock.Lock()
		defer lock.Unlock()
		if len(words) == 3 {
			must(fmt.Fprintf(log, "\n%s %s ;", words[1], words[2]))
			must(0, log.Sync())
			values[words[1]] = words[2]
		}
		value, isKnown := values[words[1]]
		if !isKnown {
			value = "null"
		}
		fmt.Fprint(response, value)
	})))
}
