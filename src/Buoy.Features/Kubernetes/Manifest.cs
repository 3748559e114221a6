using System.Net;
using System.Text.Json;

namespace Buoy.Features.Kubernetes;

/// <summary>
/// Generates the manifest of the static pod or DaemonSet, without any I/O. It holds no secret, because anyone who may
/// list pods can read it.
/// </summary>
internal static class Manifest
{
    /// <summary>Where the pod finds the file from which it derives the cluster's key.</summary>
    public const string KeyPath = "/etc/buoy/key", StatePath = "/var/lib/buoy";

    private const string Capabilities = """
        capabilities:
          drop: [ALL]
          add:
            # The floating IP, its ARP, nf_tables, and ports below 1024.
            - NET_ADMIN
            - NET_RAW
            - NET_BIND_SERVICE
            # BPF and PERFMON could load programs, but not replace those that a killed pod has left.
            - SYS_ADMIN
            # Heartbeats must be on time on a busy node.
            - SYS_NICE
            - IPC_LOCK
            # The balancer and the metrics run as other users, with their own sockets and files.
            - SETUID
            - SETGID
            - KILL
            - SYS_PTRACE
            - CHOWN
            - DAC_OVERRIDE
            - FOWNER
        # The runtimes' default profiles differ, and Buoy is not tested under them.
        seccompProfile: {type: Unconfined}
        """;

    /// <param name="metrics">Where to serve metrics, or null for none.</param>
    /// <exception cref="FormatException">An option is wrong. The message names it.</exception>
    public static string Text(
        ControlPlane plane, string distribution, string image, string? key, IPEndPoint? metrics, bool isPrivileged)
    {
        // Each distribution copies its service-account key to all control-plane nodes before a pod runs there.
        string usual = distribution switch
        {
            "kubeadm" => "/etc/kubernetes/pki/sa.key",
            "k3s" or "rke2" => $"/var/lib/rancher/{distribution}/server/tls/service.key",
            _ => throw ControlPlane.Wrong("--distribution", distribution, "kubeadm, k3s or rke2"),
        };
        if (key is not null && (key is not ['/', .., not '/'] || key.Split('/').Contains("..")
            || key.Any(char.IsSurrogate)))
        {
            throw ControlPlane.Wrong("--key", key, "the absolute path of a file on the nodes");
        }

        if (!image.Split('/', ':', '@').All(ControlPlane.IsName))
        {
            throw ControlPlane.Wrong("--image", image, "an image's name, as in registry.example/buoy:1.0");
        }

        // If the key is at an unusual path, the CA certificate may be too. It is then not mounted, because kubelet does
        // not start a pod whose file is missing.
        string? authority = key is null || key == usual ? AuthorityOf(distribution) : null;
        var arguments = metrics is null ? plane.Arguments : [.. plane.Arguments, $"--metrics={metrics}"];
        string privileges = isPrivileged ? "privileged: true" : Capabilities;
        string pod = PodSpec(arguments, image, key ?? usual, privileges, authority);
        if (distribution != "kubeadm")
        {
            return DaemonSet(distribution, pod);
        }

        return $"""
            # Save it as /etc/kubernetes/manifests/buoy.yaml on each control-plane node.
            apiVersion: v1
            kind: Pod
            metadata:
              name: buoy
              namespace: kube-system
              labels:
                app.kubernetes.io/name: buoy
              annotations:
                kubectl.kubernetes.io/default-container: buoy
            spec:
            {Indent(pod, 2)}

            """;
    }

    /// <summary>
    /// Returns the path of the CA certificate, for a probe's <c>--ca</c>. Only that file is mounted, because its
    /// directory holds the keys of the Kubernetes cluster.
    /// </summary>
    private static string AuthorityOf(string distribution)
    {
        if (distribution == "kubeadm")
        {
            return "/etc/kubernetes/pki/ca.crt";
        }

        return $"/var/lib/rancher/{distribution}/server/tls/server-ca.crt";
    }

    private static string AuthorityMount(string? path)
    {
        if (path is null)
        {
            return "";
        }

        return $"\n      - {{name: ca, mountPath: {path}, readOnly: true}}";
    }

    private static string AuthorityVolume(string? path)
    {
        if (path is null)
        {
            return "";
        }

        return $"\n  - {{name: ca, hostPath: {{path: {path}, type: File}}}}";
    }

    private static string DaemonSet(string distribution, string pod) => $$"""
        # Save it as /var/lib/rancher/{{distribution}}/server/manifests/buoy.yaml on the first server.
        apiVersion: apps/v1
        kind: DaemonSet
        metadata:
          name: buoy
          namespace: kube-system
        spec:
          # An update stops the next pod only when the previous one could take over.
          minReadySeconds: 15
          selector:
            matchLabels: {app.kubernetes.io/name: buoy}
          template:
            metadata:
              labels: {app.kubernetes.io/name: buoy}
              annotations: {kubectl.kubernetes.io/default-container: buoy}
            spec:
              affinity:
                nodeAffinity:
                  requiredDuringSchedulingIgnoredDuringExecution:
                    nodeSelectorTerms:
                      - matchExpressions:
                          - {key: node-role.kubernetes.io/control-plane, operator: Exists}
              tolerations:
                - {operator: Exists}
        {{Indent(pod, 6)}}

        """;

    /// <summary>It declares no port: kubelet would refuse the pod if another one had declared the same.</summary>
    private static string PodSpec(
        IEnumerable<string> arguments, string image, string key, string privileges, string? authority) => $$$"""
        hostNetwork: true
        automountServiceAccountToken: false
        # kubelet does not look up the class of a static pod, and would stop it first at a shutdown.
        priority: 2000001000
        priorityClassName: system-node-critical
        terminationGracePeriodSeconds: 60
        securityContext:
          # SELinux's usual type for containers may not use the node's files.
          seLinuxOptions: {type: spc_t}
        initContainers:
          # Only this container sees the secret from which the cluster's key is derived.
          - name: key
            image: {{{Quote(image)}}}
            imagePullPolicy: {{{PullPolicy(image)}}}
            args: [kubernetes, key]
            securityContext:
              capabilities: {drop: [ALL], add: [DAC_OVERRIDE]}
            volumeMounts:
              - {name: key, mountPath: {{{KeyPath}}}, readOnly: true}
              - {name: state, mountPath: {{{StatePath}}}}
        containers:
          - name: buoy
            image: {{{Quote(image)}}}
            imagePullPolicy: {{{PullPolicy(image)}}}
            args:
              - kubernetes
              - run
        {{{string.Join('\n', arguments.Select(static a => $"      - {Quote(a)}"))}}}
            env:
              - {name: BUOY_STATE, value: {{{StatePath}}}}
            resources:
              requests: {cpu: 100m, memory: 256Mi}
            # There is no liveness probe: a restart on a busy node would close connections.
            readinessProbe:
              exec: {command: [/usr/bin/buoy, kubernetes, ready]}
              periodSeconds: 10
              timeoutSeconds: 5
            securityContext:
        {{{Indent(privileges, 6)}}}
            volumeMounts:
              - {name: state, mountPath: {{{StatePath}}}}{{{AuthorityMount(authority)}}}
        volumes:
          - {name: key, hostPath: {path: {{{Quote(key)}}}, type: File}}
          - {name: state, hostPath: {path: {{{StatePath}}}, type: DirectoryOrCreate}}{{{AuthorityVolume(authority)}}}
        """;

    private static string PullPolicy(string image)
    {
        if (image.StartsWith("localhost/", StringComparison.Ordinal))
        {
            return "Never";
        }

        return "IfNotPresent";
    }

    /// <summary>A JSON string is a YAML string too.</summary>
    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";

    private static string Indent(string text, int blanks) =>
        string.Join('\n', text.Split('\n').Select(line => new string(' ', blanks) + line));
}
