// An echo server and its load generator in grpc-go: grpcgo server PORT | grpcgo client PORT NAME SECONDS MIB
package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"sort"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

type echo struct{}

func unary(_ any, ctx context.Context, dec func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	m := new(wrapperspb.BytesValue)
	if err := dec(m); err != nil {
		return nil, err
	}
	return m, nil
}
func up(_ any, s grpc.ServerStream) error {
	for {
		m := new(wrapperspb.BytesValue)
		if err := s.RecvMsg(m); err == io.EOF {
			return s.SendMsg(&wrapperspb.BytesValue{})
		} else if err != nil {
			return err
		}
	}
}
func down(_ any, s grpc.ServerStream) error {
	m := new(wrapperspb.BytesValue)
	if err := s.RecvMsg(m); err != nil {
		return err
	}
	n, _ := strconv.Atoi(string(m.Value))
	b := &wrapperspb.BytesValue{Value: make([]byte, 1<<20)}
	for i := 0; i < n; i++ {
		if err := s.SendMsg(b); err != nil {
			return err
		}
	}
	return nil
}

var desc = grpc.ServiceDesc{ServiceName: "peers.Echo", HandlerType: (*any)(nil),
	Methods: []grpc.MethodDesc{{MethodName: "Unary", Handler: unary}},
	Streams: []grpc.StreamDesc{{StreamName: "Up", Handler: up, ClientStreams: true}, {StreamName: "Down", Handler: down, ServerStreams: true}}}

func main() {
	if os.Args[1] == "server" {
		l, err := net.Listen("tcp", "127.0.0.1:"+os.Args[2])
		if err != nil {
			panic(err)
		}
		s := grpc.NewServer(grpc.MaxRecvMsgSize(64 << 20))
		s.RegisterService(&desc, echo{})
		s.Serve(l)
		return
	}
	name := os.Args[3]
	secs, _ := strconv.ParseFloat(os.Args[4], 64)
	n, _ := strconv.Atoi(os.Args[5])
	cc, err := grpc.NewClient("127.0.0.1:"+os.Args[2], grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))
	if err != nil {
		panic(err)
	}
	ctx := context.Background()
	for _, c := range []int{1, 64, 512} {
		t0 := time.Now().Add(1500 * time.Millisecond)
		t1 := t0.Add(time.Duration(secs * 1e9))
		lat := make([][]float64, c)
		var wg sync.WaitGroup
		for w := 0; w < c; w++ {
			wg.Add(1)
			go func(w int) {
				defer wg.Done()
				in := &wrapperspb.BytesValue{Value: make([]byte, 100)}
				for {
					t := time.Now()
					if t.After(t1) {
						return
					}
					if err := cc.Invoke(ctx, "/peers.Echo/Unary", in, new(wrapperspb.BytesValue)); err != nil {
						panic(err)
					}
					e := time.Now()
					if t.After(t0) && e.Before(t1) {
						lat[w] = append(lat[w], float64(e.Sub(t))/1e6)
					}
				}
			}(w)
		}
		wg.Wait()
		var a []float64
		for _, l := range lat {
			a = append(a, l...)
		}
		sort.Float64s(a)
		fmt.Printf("{\"peer\":%q,\"op\":\"unary\",\"c\":%d,\"n\":%d,\"per_s\":%.0f,\"p50_ms\":%.3f,\"p99_ms\":%.3f}\n", name, c, len(a), float64(len(a))/secs, a[len(a)/2], a[len(a)*99/100])
	}
	big := &wrapperspb.BytesValue{Value: make([]byte, 1<<20)}
	t := time.Now()
	s, _ := cc.NewStream(ctx, &desc.Streams[0], "/peers.Echo/Up")
	for i := 0; i < n; i++ {
		s.SendMsg(big)
	}
	s.CloseSend()
	s.RecvMsg(new(wrapperspb.BytesValue))
	fmt.Printf("{\"peer\":%q,\"op\":\"stream-up-1MiB\",\"MBps\":%.0f}\n", name, float64(n<<20)/1e6/time.Since(t).Seconds())
	t = time.Now()
	s, _ = cc.NewStream(ctx, &desc.Streams[1], "/peers.Echo/Down")
	s.SendMsg(&wrapperspb.BytesValue{Value: []byte(strconv.Itoa(n))})
	s.CloseSend()
	for {
		if s.RecvMsg(new(wrapperspb.BytesValue)) != nil {
			break
		}
	}
	fmt.Printf("{\"peer\":%q,\"op\":\"stream-down-1MiB\",\"MBps\":%.0f}\n", name, float64(n<<20)/1e6/time.Since(t).Seconds())
}
