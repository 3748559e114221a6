using System.Globalization;
using System.Net;
using System.Numerics;
using System.Text;
using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Scheduler.Unpack;

/// <summary>
/// A bundle's container and network settings (Pacemaker Explained, "Bundle Container Properties" and "Network
/// Properties").
/// </summary>
internal sealed record BundleShape
{
    /// <summary>docker, podman or rkt.</summary>
    public required string Type { get; init; }
    public required XElement Bundle { get; init; }
    public required string Image { get; init; }
    public int Replicas { get; init; }
    public int PerHost { get; init; }

    /// <summary>Whether several replicas per host are configured, even if that is not possible.</summary>
    public bool Unique { get; init; }

    /// <summary>
    /// The container element's <c>promoted-max</c>. If it is 0, that element gives the instances no roles.
    /// </summary>
    public int PromotedMax { get; init; }

    private const string DefaultPort = "3121";
    private XElement Launcher => Bundle.Element(Type)!;
    private XElement? Network => Bundle.Element("network");
    private string Id => Bundle.Id ?? "";
    private bool HasChild => Bundle.Element("primitive") is not null;
    public string Port => (string?)Network?.Attribute("control-port") ?? DefaultPort;

    /// <summary>
    /// Returns null if the bundle has no known container type, or if its guest nodes would be unreachable.
    /// </summary>
    public static BundleShape? Read(XElement bundle)
    {
        XElement? launcher = bundle.Elements().FirstOrDefault(e => e.Name.LocalName is "docker" or "podman" or "rkt");
        bool Has(string name) => bundle.Element("network")?.Attribute(name) is not null;
        bool atHost = bundle.Element("primitive") is not null && !Has("ip-range-start");
        if (launcher is null || (atHost && !Has("control-port")))
        {
            return null;
        }

        int Number(params ReadOnlySpan<string> names)
        {
            foreach (string name in names)
            {
                if (Values.Number((string?)launcher.Attribute(name)) is { } n)
                {
                    return (int)Math.Clamp(n, 0, 10000);
                }
            }

            return 0;
        }

        int promoted = Number("promoted-max", "masters");
        return new BundleShape
        {
            Type = launcher.Name.LocalName,
            Bundle = bundle,
            Image = (string?)launcher.Attribute("image") ?? "",
            PromotedMax = promoted,
            Unique = Number("replicas-per-host") > 1,
            Replicas = Number("replicas") is > 0 and int r ? r : Math.Max(1, promoted),
            // Guests without their own addresses would all need the same port on their host.
            PerHost = atHost ? 1 : Math.Max(1, Number("replicas-per-host")),
        };
    }

    /// <summary>Returns a replica's IP address, or null if the bundle has no address range.</summary>
    public string? Ip(int replica)
    {
        if ((string?)Network?.Attribute("ip-range-start") is not { } start
            || !IPAddress.TryParse(start, out IPAddress? first))
        {
            return null;
        }

        byte[] bytes = first.GetAddressBytes();
        var value = new BigInteger(bytes, isUnsigned: true, isBigEndian: true) + replica;
        byte[] sum = value.ToByteArray(isUnsigned: true, isBigEndian: true);
        int size = bytes.Length;
        if (sum.Length > size)
        {
            return null;
        }

        sum.CopyTo(bytes, size - sum.Length);
        bytes.AsSpan(0, size - sum.Length).Clear();
        return new IPAddress(bytes).ToString();
    }

    /// <summary>Returns the IPaddr2 primitive for a replica's address, or null if the replica has no address.</summary>
    public XElement? Address(int replica)
    {
        if (Ip(replica) is not { } ip)
        {
            return null;
        }

        string? nic = (string?)Network!.Attribute("host-interface");
        string? netmask = (string?)Network.Attribute("host-netmask");
        return Primitive(
            $"{Id}-ip-{ip}", "heartbeat", "IPaddr2", "60s",
            [("ip", ip), ("nic", nic), ("cidr_netmask", netmask ?? "32")]);
    }

    public XElement Container(int replica) => Primitive(
        Invariant($"{Id}-{Type}-{replica}"), "heartbeat", Type, "60s",
        [
            ("image", Image), ("allow_pull", "true"), ("force_kill", "false"), ("reuse", "false"),
            ("run_opts", RunOptions(replica)),
            ("mount_points", string.Join(',', Mounts(replica).Where(m => m.Made).Select(m => m.Source))),
            ("monitor_cmd", "/bin/true"),
            ("run_cmd", (string?)Launcher.Attribute("run-command")
                ?? (HasChild ? "/usr/sbin/pacemaker-remoted" : null)),
        ]);

    /// <summary>
    /// Returns the connection resource for a guest node. A guest without its own address is reached at its host's
    /// address.
    /// </summary>
    public XElement? Connection(int replica)
    {
        if (!HasChild)
        {
            return null;
        }

        return Primitive(
            GuestName(replica), "pacemaker", "remote", "30s", [("addr", Ip(replica) ?? "#uname"), ("port", Port)],
            timeout: "30s");
    }

    public string GuestName(int replica) => Invariant($"{Id}-{replica}");

    private IEnumerable<(string Source, string Target, string? Options, bool Made)> Mounts(int replica)
    {
        foreach (XElement m in Bundle.Elements("storage").Elements("storage-mapping"))
        {
            string? root = (string?)m.Attribute("source-dir-root");
            string source = root is null ? (string?)m.Attribute("source-dir") ?? "" : $"{root}/{GuestName(replica)}";
            string target = (string?)m.Attribute("target-dir") ?? "";
            yield return (source, target, (string?)m.Attribute("options"), root is not null);
        }

        if (HasChild)
        {
            yield return ("/etc/pacemaker/authkey", "/etc/pacemaker/authkey", null, false);
            yield return ($"/var/log/pacemaker/bundles/{GuestName(replica)}", "/var/log", null, true);
        }
    }

    private string RunOptions(int replica)
    {
        var text = new StringBuilder();
        string? ip = Ip(replica);
        string? network = (string?)Launcher.Attribute("network");
        if (Type != "podman")
        {
            text.Append(" --restart=no");
        }

        if (ip is not null)
        {
            text.Append(" -h ").Append(GuestName(replica));
        }

        text.Append(" -e PCMK_stderr=1");
        if (network is not null)
        {
            text.Append(" --net=").Append(network);
        }

        text.Append(" -e PCMK_remote_port=").Append(Port);
        foreach ((string source, string target, string? options, _) in Mounts(replica))
        {
            text.Append(" -v ").Append(source).Append(':').Append(target).Append(options is null ? "" : ":" + options);
        }

        if (network != "host")
        {
            foreach ((string port, string inner) in Ports())
            {
                text.Append(" -p ").Append(ip is null ? "" : ip + ":").Append(port).Append(':').Append(inner);
            }
        }

        if ((string?)Launcher.Attribute("options") is { } own)
        {
            text.Append(' ').Append(own);
        }

        text.Append(' ');
        if (ip is not null && Network?.Attribute("add-host") is not { Value: "false" })
        {
            for (int i = 0; i < Replicas; i++)
            {
                text.Append(CultureInfo.InvariantCulture, $" --add-host={GuestName(i)}:{Ip(i)}");
            }
        }

        return text.ToString();
    }

    private IEnumerable<(string Port, string Inner)> Ports()
    {
        foreach (XElement mapping in Network?.Elements("port-mapping") ?? [])
        {
            string port = (string?)mapping.Attribute("port") ?? (string?)mapping.Attribute("range") ?? "";
            yield return (port, (string?)mapping.Attribute("internal-port") ?? port);
        }

        if (HasChild)
        {
            yield return (Port, Port);
        }
    }

    private static XElement Primitive(
        string id, string provider, string type, string interval, IEnumerable<(string Name, string? Value)> parameters,
        string? timeout = null) => new(
        "primitive", new XAttribute("id", id), new XAttribute("class", "ocf"), new XAttribute("provider", provider),
        new XAttribute("type", type),
        new XElement(
            "instance_attributes",
            parameters.Where(p => p.Value is not null).Select(
                p => new XElement("nvpair", new XAttribute("name", p.Name), new XAttribute("value", p.Value!)))),
        new XElement(
            "operations",
            new XElement(
                "op", new XAttribute("id", $"{id}-monitor-{interval}"), new XAttribute("name", "monitor"),
                new XAttribute("interval", interval), timeout is null ? null : new XAttribute("timeout", timeout))));

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
