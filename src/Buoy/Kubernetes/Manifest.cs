using System.Text.Json;

namespace Buoy.Kubernetes;

/// <summary>The static pod or DaemonSet. It holds no secret: whoever may list pods can read it. Pure.</summary>
internal static class Manifest
{
    /// <summary>Where the pod finds the file from which it derives the cluster's key.</summary>
    public const string KeyPath = "/etc/buoy/key", StatePath = "/var/lib/buoy";

    /// <exception cref="FormatException">It names the option that is wrong.</exception>
    public static string Text(ControlPlane plane, string distribution, string image, string? key)
    {
        // Each of them copies its service-account key to all control-plane nodes before a pod runs there.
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

        string pod = PodSpec(plane, image, key ?? usual);
        return distribution == "kubeadm" ? $"""
            # Save it as /etc/kubernetes/manifests/buoy.yaml on each control-plane node.
            apiVersion: v1
            kind: Pod
            metadata:
              name: buoy
              namespace: kube-system
              labels:
                app.kubernetes.io/name: buoy
            spec:
            {Indent(pod, 2)}

            """ : DaemonSet(distribution, pod);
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

    private static string PodSpec(ControlPlane plane, string image, string key) => $$$"""
        hostNetwork: true
        automountServiceAccountToken: false
        # kubelet does not look up the class of a static pod, and would stop it first at a shutdown.
        priority: 2000001000
        priorityClassName: system-node-critical
        terminationGracePeriodSeconds: 60
        containers:
          - name: buoy
            image: {{{Quote(image)}}}
            imagePullPolicy: {{{(image.StartsWith("localhost/", StringComparison.Ordinal) ? "Never" : "IfNotPresent")}}}
            args:
              - kubernetes
              - run
        {{{string.Join('\n', plane.Arguments.Select(static a => $"      - {Quote(a)}"))}}}
            env:
              - {name: BUOY_STATE, value: {{{StatePath}}}}
            resources:
              requests: {cpu: 100m, memory: 128Mi}
            securityContext:
              # For the floating IP, nf_tables and BPF programs.
              privileged: true
            volumeMounts:
              - {name: key, mountPath: {{{KeyPath}}}, readOnly: true}
              - {name: state, mountPath: {{{StatePath}}}}
        volumes:
          - {name: key, hostPath: {path: {{{Quote(key)}}}, type: File}}
          - {name: state, hostPath: {path: {{{StatePath}}}, type: DirectoryOrCreate}}
        """;

    /// <summary>A JSON string is a YAML string too.</summary>
    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";

    private static string Indent(string text, int blanks) =>
        string.Join('\n', text.Split('\n').Select(line => new string(' ', blanks) + line));
}
