// Servers and clients for lasting load. Only the kinds "kept" and "http2" repeat requests, as Go does.
//
//	traffic serve PEM
//	traffic KIND NUMBER URL MAX-WAITING
//
// For each line of its input it prints its counts as JSON. At the end of its input, clients finish their requests.
package main

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	patience  = 120 * time.Second
	roundTrip = 10 * time.Millisecond
	sources   = 20000
	noPort    = 24 // IP_BIND_ADDRESS_NO_PORT
)

var (
	counts   = map[string]int{}
	lock     sync.Mutex
	running  sync.WaitGroup
	stopped  atomic.Bool
	numbers  atomic.Int64
	insecure = &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}
)

func count(what string) {
	lock.Lock()
	defer lock.Unlock()
	counts[what]++
}

func report() {
	lock.Lock()
	defer lock.Unlock()
	json.NewEncoder(os.Stdout).Encode(counts)
}

// Errors that differ only in their addresses are counted together.
func note(err error) {
	if err == nil {
		count("served")
		return
	}
	parts := strings.Split(err.Error(), ": ")
	count(parts[len(parts)-1])
}

// Port 8080 keeps connections, 8081 says that it closes and does so a moment later, and 8443 speaks HTTP/2 in TLS.
func serve(pem string) {
	page, download := make([]byte, 1000), make([]byte, 1000000)
	var posts sync.Map
	keeping := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "POST" {
			id, _ := io.ReadAll(r.Body)
			if _, isKnown := posts.LoadOrStore(string(id), true); isKnown {
				count("ran twice")
			}
		}
		body := page
		if r.URL.Path == "/download" {
			body = download
		}
		w.Header().Set("content-length", strconv.Itoa(len(body)))
		w.Write(body)
	})
	closing := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connection, _, _ := w.(http.Hijacker).Hijack()
		io.WriteString(connection, "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\nok")
		time.Sleep(roundTrip)
		connection.Close()
	})
	log.SetOutput(io.Discard)
	go http.Serve(listen(":8080"), keeping)
	go http.Serve(listen(":8081"), closing)
	go http.ServeTLS(listen(":8443"), keeping, pem, pem)
}

func listen(address string) net.Listener {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		panic(err)
	}
	return listener
}

// Each connection comes from the next address of 10.20.0.0/16.
func dial(target *url.URL) (net.Conn, error) {
	n := 256 + numbers.Add(1)%sources
	dialer := net.Dialer{Timeout: patience, LocalAddr: &net.TCPAddr{IP: net.IPv4(10, 20, byte(n>>8), byte(n))}}
	dialer.Control = func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, noPort, 1) })
	}
	connection, err := dialer.Dial("tcp", target.Host)
	if err != nil || target.Scheme == "http" {
		return connection, err
	}
	return tls.Client(connection, insecure), nil
}

func judge(response *http.Response, err error) error {
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err = io.Copy(io.Discard, response.Body); err == nil && response.StatusCode != 200 {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	return err
}

func ask(connection net.Conn, target *url.URL, body string) (mayKeep bool, err error) {
	method, length := "GET", ""
	if body != "" {
		method, length = "POST", fmt.Sprintf("content-length: %d\r\n", len(body))
	}
	connection.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(connection, "%s %s HTTP/1.1\r\nhost: www.example.com\r\nuser-agent: lab\r\naccept: */*\r\n%s\r\n%s",
		method, target.Path, length, body)
	response, err := http.ReadResponse(bufio.NewReader(connection), nil)
	err = judge(response, err)
	return err == nil && !response.Close, err
}

func visit(target *url.URL) {
	connection, err := dial(target)
	if err == nil {
		_, err = ask(connection, target, "")
		connection.Close()
	}
	note(err)
}

func isClosed(connection net.Conn) bool {
	connection.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	_, err := connection.Read(make([]byte, 1))
	return !os.IsTimeout(err)
}

// It pauses and sees a close that comes meanwhile. Its next request then takes a round trip, as over a network.
func keepPosting(target *url.URL) {
	var connection net.Conn
	for !stopped.Load() {
		var err error
		if connection == nil {
			connection, err = dial(target)
		}
		mayKeep := false
		if err == nil {
			time.Sleep(roundTrip)
			mayKeep, err = ask(connection, target, fmt.Sprint(os.Getpid(), " ", numbers.Add(1)))
		}
		note(err)
		if connection != nil && (!mayKeep || isClosed(connection)) {
			connection.Close()
			connection = nil
		}
	}
}

func start(work func()) {
	running.Add(1)
	go func() {
		defer running.Done()
		work()
	}()
}

// Requests begin at a fixed rate, until maxWaiting of them are open.
func atRate(perSecond, maxWaiting int, work func()) {
	waiting := make(chan struct{}, maxWaiting)
	start(func() {
		for began, n := time.Now(), 0; !stopped.Load(); n++ {
			time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / time.Duration(perSecond))))
			waiting <- struct{}{}
			start(func() {
				work()
				<-waiting
			})
		}
	})
}

func sideBySide(clients int, work func()) {
	start(func() {
		for n := 0; n < clients; n++ {
			start(work)
			time.Sleep(3 * time.Millisecond)
		}
	})
}

func load(kind string, number, maxWaiting int, target *url.URL) {
	switch kind {
	case "new":
		atRate(number, maxWaiting, func() { visit(target) })
	case "kept", "http2":
		client := http.Client{Timeout: patience, Transport: &http.Transport{
			TLSClientConfig: insecure, ForceAttemptHTTP2: kind == "http2", MaxIdleConnsPerHost: 100}}
		atRate(number, maxWaiting, func() { note(judge(client.Get(target.String()))) })
	case "posting":
		sideBySide(number, func() { keepPosting(target) })
	case "downloading":
		sideBySide(number, func() {
			for !stopped.Load() {
				visit(target)
			}
		})
	default:
		panic("no such kind of client: " + kind)
	}
}

func main() {
	if os.Args[1] == "serve" {
		serve(os.Args[2])
	} else {
		number, _ := strconv.Atoi(os.Args[2])
		target, _ := url.Parse(os.Args[3])
		maxWaiting, _ := strconv.Atoi(os.Args[4])
		load(os.Args[1], number, maxWaiting, target)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		report()
	}
	stopped.Store(true)
	running.Wait()
	report()
}
