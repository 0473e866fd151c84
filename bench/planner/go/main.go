// Runs franz-go's sticky balancers for `npm run bench:planner`. `linesOf` in ../main.ts describes the
// arguments and the output.
package main

import (
	"encoding/json"
	"os"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var group struct {
	Topics  map[string]int32
	Members []struct {
		MemberID   string
		Topics     []string
		Owned      map[string][]int32
		Generation int32
	}
}

func main() {
	text, err := os.ReadFile(os.Args[1])
	check(err)
	check(json.Unmarshal(text, &group))
	isTimed := os.Args[2] == "time"
	balancer := kgo.StickyBalancer()
	if isTimed {
		balancer = kgo.CooperativeStickyBalancer()
	}
	var members []kmsg.JoinGroupResponseMember
	for _, member := range group.Members {
		if len(member.Owned) == 0 {
			member.Generation = -1
		}
		metadata := balancer.JoinGroupMetadata(member.Topics, member.Owned, member.Generation)
		members = append(members, kmsg.JoinGroupResponseMember{MemberID: member.MemberID, ProtocolMetadata: metadata})
	}
	output := json.NewEncoder(os.Stdout)
	for {
		parsed, _, err := balancer.MemberBalancer(members)
		check(err)
		if os.Getenv("COLLECT_GARBAGE") != "" {
			runtime.GC()
		}
		start := time.Now()
		plan, err := parsed.(kgo.GroupMemberBalancerOrError).BalanceOrError(group.Topics)
		check(err)
		if !isTimed {
			check(output.Encode(plan.(*kgo.BalancePlan).AsMemberIDMap()))
			return
		}
		check(output.Encode(time.Since(start).Seconds() * 1000))
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
