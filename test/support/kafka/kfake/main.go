// Runs kfake, the in-memory Kafka of franz-go, with one broker on 127.0.0.1 for each port in the arguments.
package main

import (
	"log"
	"os"
	"strconv"

	"github.com/twmb/franz-go/pkg/kfake"
)

func main() {
	var ports []int
	for _, argument := range os.Args[1:] {
		port, err := strconv.Atoi(argument)
		exitIf(err)
		ports = append(ports, port)
	}
	_, err := kfake.NewCluster(kfake.Ports(ports...))
	exitIf(err)
	// The brokers run in goroutines, until the process is killed.
	<-make(chan struct{})
}

func exitIf(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
