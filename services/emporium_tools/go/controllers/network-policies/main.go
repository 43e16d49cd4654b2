// Command network-policies runs the controller of sigs.k8s.io/kube-network-policies as a daemon of
// a node. The upstream command runs only in a pod; this one reads $KUBECONFIG.
//
// The controller accepts or drops each packet of a netfilter queue. The nftables rules with which
// it fills the queue require CONFIG_NFT_QUEUE, which some kernels lack, so the cluster tool fills
// it with an iptables rule instead. On those kernels the controller logs one nftables error.
package main

import (
	"context"
	"flag"
	"log"
	"os"

	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	"sigs.k8s.io/kube-network-policies/pkg/networkpolicy"
)

func main() {
	queue := flag.Int("queue", 100, "number of the netfilter queue")
	klog.InitFlags(nil)
	flag.Parse()
	log.Fatal(run(context.Background(), *queue))
}

// run returns only after a failure.
func run(ctx context.Context, queue int) error {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	config.ContentType = "application/vnd.kubernetes.protobuf" // cheaper to decode than JSON
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	factory := informers.NewSharedInformerFactory(client, 0)
	controller, err := networkpolicy.NewController(
		client,
		factory.Networking().V1().NetworkPolicies(),
		factory.Core().V1().Namespaces(),
		factory.Core().V1().Pods(),
		nil, nil, nil, nil, // only for AdminNetworkPolicies
		// The node name selects the pods of the nftables rules, and has no effect on verdicts.
		// No node has this name, so those rules match nothing and are never updated.
		networkpolicy.Config{QueueID: queue, NodeName: "none"},
	)
	if err != nil {
		return err
	}
	factory.Start(ctx.Done())
	return controller.Run(ctx)
}
