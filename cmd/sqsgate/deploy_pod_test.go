//go:build e2e

package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testport"
)

// kubeObject holds the fields of rendered objects that decide how the process starts.
type kubeObject struct {
	Kind string
	Data map[string]string
	Spec struct {
		Template struct {
			Spec struct {
				Containers []kubeContainer
				Volumes    []struct {
					Name      string
					ConfigMap *struct{} `yaml:"configMap"`
					Secret    struct {
						Name string `yaml:"secretName"`
					}
				}
			}
		}
	}
}

type kubeContainer struct {
	Args []string
	Env  []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
			Secret   struct{ Name, Key string } `yaml:"secretKeyRef"`
			Resource struct{ Resource string }  `yaml:"resourceFieldRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name string
		Port int `yaml:"containerPort"`
	}
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Startup   kubeProbe `yaml:"startupProbe"`
	Liveness  kubeProbe `yaml:"livenessProbe"`
	Readiness kubeProbe `yaml:"readinessProbe"`
}

type kubeProbe struct {
	Get struct{ Path, Port, Scheme string } `yaml:"httpGet"`
}

// localPod is a rendered pod that runs in this process. Its mounts are under a temporary
// directory, and its ports are reserved ports on the loopback.
type localPod struct {
	env          []string
	admin, topic string // addresses
}

// startPod runs the rendered workload until the test ends, and waits for its probes. secrets maps
// the name and key of a Secret to a file with its value.
func startPod(t *testing.T, objects map[string]kubeObject, name string, secrets map[string]map[string]string) localPod {
	t.Helper()
	workload, ok := objects["Deployment"]
	if !ok {
		workload = objects["StatefulSet"]
	}
	root := t.TempDir()
	mountVolumes(t, root, workload, objects["ConfigMap"], secrets)
	c := workload.Spec.Template.Spec.Containers[0]
	env, addresses := podEnvironment(t, root, name, c, secrets)
	pod := localPod{env: env, admin: addresses["admin"], topic: addresses["topic"]}

	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	status := make(chan int, 1)
	go func() { status <- run(ctx, c.Args, env, t.Output(), t.Output()) }()
	t.Cleanup(func() {
		stop()
		if got := <-status; got != exitOK {
			t.Errorf("%s exited with status %d", name, got)
		}
	})
	// Like the kubelet, the client does not verify certificates.
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	for _, probe := range []kubeProbe{c.Startup, c.Liveness, c.Readiness} {
		url := probe.Get.Scheme + "://" + addresses[probe.Get.Port] + probe.Get.Path
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		testcheck.Eventually(t, 20*time.Second, url, func() bool {
			response, err := client.Do(request)
			return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
		})
	}
	testcheck.Eventually(t, 20*time.Second, "sqsgate health", func() bool { return pod.sqsgate(t, "health") == "healthy\n" })
	return pod
}

// sqsgate runs a command with the pod's environment and returns its output.
func (p localPod) sqsgate(t *testing.T, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	run(t.Context(), args, p.env, &out, t.Output())
	return out.String()
}

func mountVolumes(t *testing.T, root string, workload, configMap kubeObject, secrets map[string]map[string]string) {
	t.Helper()
	spec := workload.Spec.Template.Spec
	for _, mount := range spec.Containers[0].Mounts {
		for _, volume := range spec.Volumes {
			if volume.Name != mount.Name {
				continue
			}
			for key, file := range secrets[volume.Secret.Name] {
				writeFile(t, filepath.Join(root, mount.Path, key), readFile(t, file))
			}
			if volume.ConfigMap != nil {
				for key, content := range configMap.Data {
					writeFile(t, filepath.Join(root, mount.Path, key), content)
				}
			}
		}
	}
}

// podEnvironment resolves the container's variables, and returns the addresses of its named ports.
func podEnvironment(t *testing.T, root, name string, c kubeContainer, secrets map[string]map[string]string) (env []string, addresses map[string]string) {
	t.Helper()
	fields := map[string]string{"metadata.name": name, "status.podIP": "127.0.0.1", "requests.memory": "536870912"}
	values := make(map[string]string)
	ports := make(map[string]string) // reserved ports by container port
	addressPattern := regexp.MustCompile(`^(|[\[\]0-9.]+):(\d+)$`)
	for _, v := range c.Env {
		value := v.Value + fields[v.From.Field.Path] + fields[v.From.Resource.Resource]
		if v.From.Secret.Name != "" {
			value = readFile(t, secrets[v.From.Secret.Name][v.From.Secret.Key])
		}
		for earlier, text := range values {
			value = strings.ReplaceAll(value, "$("+earlier+")", text)
		}
		if strings.HasPrefix(value, "/") {
			value = filepath.Join(root, value)
		}
		if match := addressPattern.FindStringSubmatch(value); match != nil {
			host, port := match[1], match[2]
			if host == "" {
				host = "127.0.0.1"
			}
			if ports[port] == "" {
				_, ports[port], _ = net.SplitHostPort(testport.Reserve(t))
			}
			value = host + ":" + ports[port]
		}
		values[v.Name], env = value, append(env, v.Name+"="+value)
	}
	addresses = make(map[string]string)
	for _, port := range c.Ports {
		free := ports[strconv.Itoa(port.Port)]
		if free == "" {
			t.Fatalf("no setting listens on the container port %s", port.Name)
		}
		addresses[port.Name] = "127.0.0.1:" + free
	}
	return append(env, "SQSGATE_STOP_DELAY=0s"), addresses
}
