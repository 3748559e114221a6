using System.Net;
using Buoy.Composition;
using Buoy.Features.Kubernetes;
using Buoy.Membership.Configuration;
using YamlDotNet.RepresentationModel;

namespace Buoy.Integration.Tests;

/// <summary>The manifest, the files that its pod writes, and <c>buoy init --kubernetes</c>.</summary>
public sealed class KubernetesTests
{
    private const string Good = "--address 192.0.2.20 --node a=192.0.2.21 --node b=192.0.2.22";

    private static readonly string[] Nodes = ["cp1=192.168.4.21", "cp2=192.168.4.22", "cp3=192.168.4.23"];

    [Theory]
    [InlineData("kubeadm", "Pod", "/etc/kubernetes/pki/sa.key")]
    [InlineData("k3s", "DaemonSet", "/var/lib/rancher/k3s/server/tls/service.key")]
    [InlineData("rke2 --key /a\"},#:\n\\é", "DaemonSet", "/a\"},#:\n\\é")]
    public void Manifest_GivesItsPodTheOptions(string distribution, string kind, string key)
    {
        var yaml = new YamlStream();
        yaml.Load(new StringReader(Run($"{Good} --address fd00::20/64 --port 443 --distribution {distribution}").Out));
        var root = yaml.Documents.Single().RootNode;
        var pod = kind == "Pod" ? root["spec"] : root["spec"]["template"]["spec"];
        Assert.Equal((kind, key), ($"{root["kind"]}", $"{pod["volumes"][0]["hostPath"]["path"]}"));
        var parsed = CommandTree.Root().Parse(
            [.. ((YamlSequenceNode)pod["containers"][0]["args"]).Select(static a => $"{a}")]);
        Assert.Empty(parsed.Errors);
        Assert.Equal(["192.0.2.20", "fd00::20/64"], parsed.GetValue<string[]>("--address")!);
        Assert.Equal(["a=192.0.2.21", "b=192.0.2.22"], parsed.GetValue<string[]>("--node")!);
        Assert.Equal("443", parsed.GetValue<string>("--port"));
        Assert.Equal(distribution[0] == 'r' ? "9345" : null, parsed.GetValue<string>("--join-port"));
    }

    [Theory]
    [InlineData("", "capabilities", "--metrics=[::]:9664")]
    [InlineData(" --privileged --metrics off", "privileged", "--node=b=192.0.2.22")]
    public void Manifest_GivesTheDaemonOnlyWhatItNeeds(string options, string privileges, string lastArgument)
    {
        var yaml = new YamlStream();
        yaml.Load(new StringReader(Run(Good + options).Out));
        var container = (YamlMappingNode)yaml.Documents.Single().RootNode["spec"]["containers"][0];
        Assert.Equal([privileges], Keys(container["securityContext"]).Except(["seccompProfile"]));
        Assert.Equal(lastArgument, $"{((YamlSequenceNode)container["args"]).Last()}");
        Assert.Equal(["/var/lib/buoy", "/etc/kubernetes/pki/ca.crt"],
            ((YamlSequenceNode)container["volumeMounts"]).Select(static mount => $"{mount["mountPath"]}"));
        Assert.Empty(Keys(container).Intersect(["livenessProbe", "startupProbe", "ports"]));

        static IEnumerable<string> Keys(YamlNode node) => ((YamlMappingNode)node).Select(static p => $"{p.Key}");
    }

    [Theory]
    [InlineData("kubeadm", "/etc/kubernetes/pki/ca.crt")]
    [InlineData("k3s", "/var/lib/rancher/k3s/server/tls/server-ca.crt")]
    [InlineData("kubeadm --key /opt/pki/sa.key", null)]
    public void Manifest_MountsTheCertificateOfTheCa_WhereItsPlaceIsKnown(string distribution, string? path)
    {
        var yaml = new YamlStream();
        yaml.Load(new StringReader(Run($"{Good} --distribution {distribution}").Out));
        var spec = yaml.Documents.Single().RootNode["spec"];
        var pod = distribution == "k3s" ? spec["template"]["spec"] : spec;
        var volume = ((YamlSequenceNode)pod["volumes"]).ElementAtOrDefault(2);
        var mount = ((YamlSequenceNode)pod["containers"][0]["volumeMounts"]).ElementAtOrDefault(1);
        Assert.Equal(path, volume?["hostPath"]["path"].ToString());
        Assert.Equal(path is null ? null : "true", mount?["readOnly"].ToString());
    }

    [Theory]
    [InlineData("--node a=192.0.2.21", "--address is missing")]
    [InlineData("--address 192.0.2.20", "--node is missing")]
    [InlineData(Good + " --address api.example", "--address is 'api.example'")]
    [InlineData(Good + " --address 192.0.2", "--address is '192.0.2'")]
    [InlineData(Good + " --address fd00::1/129", "--address is 'fd00::1/129'")]
    [InlineData(Good + " --address 192.0.2.30", "--address is given twice")]
    [InlineData(Good + " --node c=192.0.2.20", "--address is the address of node c")]
    [InlineData(Good + " --node 192.0.2.23", "--node is '192.0.2.23', expected NAME=IP")]
    [InlineData(Good + " --node c\n}=192.0.2.23", "--node is 'c")]
    [InlineData(Good + " --node A=192.0.2.23", "--node has a twice")]
    [InlineData(Good + " --node c=192.0.2.21", "--node has 192.0.2.21 twice")]
    [InlineData(Good + " --node c=fd00::1", "--node has IPv4 and IPv6")]
    [InlineData(Good + " --port 65536", "--port is '65536'")]
    [InlineData(Good + " --interface $(A)", "--interface is '$(A)'")]
    [InlineData(Good + " --join-port 6444", "--join-port is '6444'")]
    [InlineData(Good + " --metrics 9664", "--metrics is '9664'")]
    [InlineData(Good + " --metrics [::]:6443", "--metrics is '[::]:6443'")]
    [InlineData(Good + " --metrics [::]:6442", "--metrics is '[::]:6442'")]
    [InlineData(Good + " --key sa.key", "--key is 'sa.key'")]
    [InlineData(Good + " --image a\"b", "--image is")]
    [InlineData(Good + " --distribution talos", "--distribution is 'talos'")]
    public void Manifest_WithAWrongOption_NamesIt(string options, string message)
    {
        var (status, output, error) = Run(options);
        Assert.Equal((1, ""), (status, output));
        Assert.Contains(message, error);
    }

    /// <summary>A change of this number would split clusters during their upgrade.</summary>
    [Fact]
    public void NodeId_DependsOnTheNameAlone() => Assert.All([Nodes, [Nodes[2], Nodes[0]]], static (string[] nodes) =>
        Assert.Equal(346792u, CorosyncConfig.Parse(Plane(nodes).CorosyncConf, "c").Nodes
            .Single(static n => n.Name == "cp1").NodeId));

    [Fact]
    public void Key_OfAChangedSecret_WaitsBesideTheOneInUse()
    {
        const string first = "b0b7bb077dc841ec";
        var directory = Directory.CreateTempSubdirectory();
        string secret = Path.Combine(directory.FullName, "sa.key");
        var key = new RingKey(directory.FullName);
        Assert.Contains("--key", Assert.Throws<FormatException>(() => key.Derive(secret)).Message);
        Assert.Equal((first, false), Derive(new string('a', 32) + "\r\n"));
        Assert.Equal((first, true), Derive(new string('b', 32)));
        Assert.Equal((first, false), Derive(new string('a', 32)));
        Assert.Equal((first, true), Derive(new string('b', 32)));
        Assert.Equal((first, true), Derive(""));
        Assert.All(directory.GetFiles("authkey*"), static f => Assert.Equal(UnixFileMode.UserRead, f.UnixFileMode));
        key.Advance();
        Assert.False(Derive(new string('b', 32)).Waits);
        directory.Delete(recursive: true);

        (string Current, bool Waits) Derive(string text)
        {
            File.WriteAllText(secret, text);
            key.Derive(secret);
            return (Convert.ToHexStringLower(key.Current[..8]), key.Next is not null);
        }
    }

    [Fact]
    public void Listener_IsTheSameEverywhere_AndInTheManual()
    {
        var servers = new ApiServers(Nodes, IPAddress.Parse("192.168.4.20"), static _ => true);
        string section = servers.MissingIn("#listen kubernetes");
        Assert.EndsWith(section, Plane(Nodes).HaproxyCfg);
        Assert.Equal("", servers.MissingIn(section));
        Assert.Throws<FormatException>(() => servers.MissingIn(section.Replace("4.23", "4.24")));
        Assert.Contains(string.Join("\n", section.Split('\n').Where(static l =>
                l != "" && !l.Contains('#') && !l.Contains("cp2") && !l.Contains("cp3"))),
            File.ReadAllText(Path.Combine(Buoy.Tests.SharedData.Repository, "examples/kubernetes/listener.cfg")));
    }

    [Fact]
    public void Files_GetNoWarningFromCheck()
    {
        using var c = LabCluster.Bare(nodes: 1);
        var plane = new ControlPlane(["192.168.4.20"], Nodes, null, null, null, "9345");
        foreach (var (name, text) in new[]
        {
            ("corosync.conf", plane.CorosyncConf), ("haproxy.cfg", plane.HaproxyCfg), ("cluster.crm", plane.ClusterCrm),
        })
        {
            c.World.InNode(c.First, ["tee", $"/run/{name}"], text).Require(name);
        }

        var (status, output, errors) = c.World.Buoy(c.First, null, "check", "--files", "/run");
        Assert.Equal((0, ""), (status, errors));
        Assert.Contains("No warnings.", output);
    }

    [Fact]
    public void Check_OfAnEarlierListener_PrintsTheNewOne()
    {
        var directory = Directory.CreateTempSubdirectory();
        File.WriteAllText(Path.Combine(directory.FullName, "haproxy.cfg"), """
            listen kubernetes
              bind [fd00::20]:6442 transparent
              option httpchk GET /readyz
              default-server check check-ssl verify none on-marked-down shutdown-sessions
              server a [fd00::21]:6443

            """);
        using var output = new StringWriter();
        _ = CommandTree.Run(["check", "--files", directory.FullName], output, TextWriter.Null);
        directory.Delete(recursive: true);
        Assert.Contains(ApiListener.Sections("  bind [fd00::20]:6442 transparent\n", [("a", "[fd00::21]:6443")]),
            $"{output}".Replace("\n        ", "\n"));
    }

    private static ControlPlane Plane(string[] nodes) => new(["192.168.4.20"], nodes, null, null, null);

    private static (int Status, string Out, string Error) Run(string options)
    {
        using StringWriter output = new(), error = new();
        return (CommandTree.Run(["kubernetes", "manifest", .. options.Split(' ')], output, error), $"{output}",
            $"{error}");
    }
}
