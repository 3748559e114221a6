// Go's HTTP library as a server and a client. It reads gzip bodies and forms in pieces of 4 kB, and updates two
// windows for each piece.
package main

import (
	"compress/gzip"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

const size, piece = 100_000_000, 100_000

func serve(w http.ResponseWriter, r *http.Request) {
	if form, err := r.MultipartReader(); err == nil {
		part, _ := form.NextPart()
		count, _ := io.Copy(io.Discard, part)
		fmt.Fprintln(w, r.Proto, count)
		return
	}

	// About 20 MB/s: the client must keep up, as it does wherever the network is the limit.
	w.Header().Set("Content-Encoding", "gzip")
	packed, _ := gzip.NewWriterLevel(w, gzip.HuffmanOnly)
	text := make([]byte, piece)
	for i := range text {
		text[i] = byte(i % 64)
	}
	for sent := 0; sent < size; sent += piece {
		packed.Write(text)
		time.Sleep(5 * time.Millisecond)
	}
	packed.Close()
}

var client = http.Client{Transport: &http.Transport{
	ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
}}

func send(method, url string) (string, int64) {
	request, _ := http.NewRequest(method, url, strings.NewReader(""))
	response, err := client.Do(request)
	if err != nil {
		return "failed", 0
	}
	defer response.Body.Close()
	count, err := io.Copy(io.Discard, response.Body)
	if err != nil {
		return "failed", count
	}
	return fmt.Sprint(response.StatusCode), count
}

func main() {
	switch os.Args[1] {
	case "serve":
		panic(http.ListenAndServeTLS("127.0.0.1:9443", "site.pem", "site.pem", http.HandlerFunc(serve)))
	case "download":
		fmt.Println(send("GET", os.Args[2]))
	default: // METHOD FIRST SECOND
		send("GET", os.Args[2])
		status, _ := send(os.Args[1], os.Args[3])
		fmt.Print(status)
	}
}
