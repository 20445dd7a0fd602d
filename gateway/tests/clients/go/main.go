// Produces with every codec and consumes in a group, with one of three Go clients. Or sends oversized messages.
//
// go run . BOOTSTRAP franz-go|sarama|kafka-go|oversized
// go run . BOOTSTRAP franz-go|sarama TOPIC [SETTING...]     sends the lines of its input instead
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"
)

const records = 300

var clients = map[string]func(ctx context.Context, bootstrap, name string){
	"franz-go":  runFranz,
	"sarama":    runSarama,
	"kafka-go":  runKafkaGo,
	"oversized": runOversized,
}

func main() {
	if len(os.Args) >= 4 && lineProducers[os.Args[2]] != nil {
		sendLines(os.Args[1], os.Args[2], os.Args[3], os.Args[4:])
		return
	}
	if len(os.Args) != 3 || clients[os.Args[2]] == nil {
		log.Fatal("usage: go run . BOOTSTRAP franz-go|sarama|kafka-go|oversized, or BOOTSTRAP franz-go|sarama TOPIC [SETTING...]")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	clients[os.Args[2]](ctx, os.Args[1], os.Args[2])
}

func value(i int) []byte {
	return fmt.Appendf(nil, "value %d", i)
}

func check(what string, values map[string]int) {
	for i := range records {
		if count := values[string(value(i))]; count != 1 || len(values) != records {
			panic(fmt.Sprintf("%s: value %d came %d times", what, i, count))
		}
	}
	fmt.Println("good:", what)
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
