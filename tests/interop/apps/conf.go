// conf.go - what an application of the interop tests is told, for those in Go.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
)

type conf struct {
	Servers                                                    []string
	Topic, Group, Protocol, CA, PEM, Mechanism, User, Password string
	Delegated                                                  bool
}

func fatal(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// started returns the role, write or read, and the rest.
func started() (string, conf) {
	var c conf
	fatal(json.Unmarshal([]byte(os.Args[2]), &c))
	return os.Args[1], c
}

func (c conf) tls() *tls.Config {
	pem, err := os.ReadFile(c.CA)
	fatal(err)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)
	if c.PEM == "" {
		return &tls.Config{RootCAs: pool}
	}
	own, err := tls.LoadX509KeyPair(c.PEM, c.PEM)
	fatal(err)
	return &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{own}}
}

func lines(each func(line string)) {
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		each(in.Text())
	}
}

func untilStdinEnds() { io.Copy(io.Discard, os.Stdin) }

func tellOwned(partitions []int32) { tell("owns", append([]int32{}, partitions...)) }
func tellRead(value []byte)        { tell("read", string(value)) }

func tell(what string, value any) {
	text, err := json.Marshal(value)
	fatal(err)
	fmt.Printf("%s %s\n", what, text)
}
