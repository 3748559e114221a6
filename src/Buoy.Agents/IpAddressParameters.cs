using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Buoy.Agents.Announcing;
using Buoy.Catalog;
using Buoy.Network;
using Buoy.Network.Local;

namespace Buoy.Agents;

/// <summary>The parsed and validated parameters of ocf:heartbeat:IPaddr2.</summary>
internal sealed record IpAddressParameters
{
    private const int MaxLabel = 15;
    private const long MaxDrainMs = 24 * 3_600_000L;

    public required IPAddress Address { get; init; }

    /// <summary>The interface, or null if it is derived from the routes.</summary>
    public string? Nic { get; init; }

    /// <summary>The prefix length, or null if it is derived from the routes.</summary>
    public byte? PrefixLength { get; init; }

    /// <summary>An address, <c>+</c>, <c>-</c>, or null for none.</summary>
    public string? Broadcast { get; init; }

    /// <summary>The part of the address's label that follows the interface's name and a colon.</summary>
    public string? Label { get; init; }

    public AddressFlags Flags { get; init; }

    public uint PreferredLifetime { get; init; } = AddressInfo.Forever;

    public byte Protocol { get; init; }

    public int ArpCount { get; init; }

    public int ArpIntervalMs { get; init; }

    public int ArpCountRefresh { get; init; }

    public bool ArpRepliesOnly { get; init; }

    public bool CheckLink { get; init; }

    public bool ProbeFirst { get; init; }

    public bool FlushRoutes { get; init; }

    /// <summary>
    /// A Buoy extension: the segment is probed before the address is taken, and the kernel keeps the address only while
    /// the daemon renews it.
    /// </summary>
    public bool Guard { get; init; }

    /// <summary>A Buoy extension: the number of probes that are sent before the address is taken.</summary>
    public int GuardProbes { get; init; }

    /// <summary>
    /// A Buoy extension: another node may answer ARP before the ring has declared the active node lost.
    /// </summary>
    public bool EarlyTakeover { get; init; }

    /// <summary>
    /// A Buoy extension: the address moves away from a node that cannot serve. The daemon reads this from the CIB.
    /// </summary>
    public bool MovesToHealthiest { get; init; }

    /// <summary>
    /// A Buoy extension: how long old connections may drain after a planned move, in milliseconds. With 0, the move
    /// closes them.
    /// </summary>
    public long DrainMs { get; init; }

    /// <summary>
    /// Whether drain_limit is set explicitly. Connections then outlive a move, whichever service has them.
    /// </summary>
    public bool IsDrainAsked { get; init; }

    /// <summary>
    /// A Buoy extension: how long after a planned move idle connections are closed, in milliseconds. If it is not below
    /// <see cref="DrainMs"/>, they are never closed for being idle.
    /// </summary>
    public long DrainIdleMs { get; init; }

    /// <inheritdoc cref="Network.Floating.AddressPlan.ResetDelayMs"/>
    public long ResetDelayMs { get; init; }

    public required AnnounceSettings Announce { get; init; }

    public IReadOnlyList<PortMap> PortMaps { get; init; } = [];

    /// <summary>The given parameter names that this agent does not know.</summary>
    public IReadOnlyList<string> Unknown { get; init; } = [];

    public bool IsIPv4 => Address.AddressFamily == AddressFamily.InterNetwork;

    /// <summary>Reads the parameters. Returns null and sets <paramref name="failure"/> if one is invalid.</summary>
    public static IpAddressParameters? Read(IReadOnlyDictionary<string, string> attributes, out Outcome failure)
    {
        var r = new ParameterReader(BuiltInAgents.IpAddress, attributes);
        var result = Read(r);
        failure = r.Failure ?? default;
        return r.Failure is null ? result : null;
    }

    /// <summary>Reads the parameters. The result is invalid if the reader has a failure afterwards.</summary>
    public static IpAddressParameters Read(ParameterReader r)
    {
        var address = ReadAddress(r);
        r.RefuseUnavailable();
        (string? nic, string? label) = ReadNic(r, address);
        var announce = AnnounceSettings.Read(r, r.HasMeta("clone_max"));
        bool nodad = r.Flag("nodad");
        bool noPrefixRoute = r.Flag("noprefixroute");
        _ = r.Flag("arp_bg");
        _ = r.Flag("lvs_ipv6_addrlabel");
        _ = r.Number("lvs_ipv6_addrlabel_value", 0, int.MaxValue);
        string? sender = r.Text("arp_sender");
        if (sender is not (null or "send_arp" or "ipoibarping" or "iputils_arping" or "libnet_arping"))
        {
            r.Wrong("arp_sender", sender, "send_arp, ipoibarping, iputils_arping or libnet_arping");
        }

        string? options = r.Text("send_arp_opts");
        AddressFlags dadFlag = nodad ? AddressFlags.NoDad : 0;
        AddressFlags routeFlag = noPrefixRoute ? AddressFlags.NoPrefixRoute : 0;
        bool isIPv6 = address?.AddressFamily == AddressFamily.InterNetworkV6;
        return new IpAddressParameters
        {
            Address = address ?? IPAddress.None,
            Announce = announce,

            // BGP setups usually put the address on lo. But its packets arrive on an uplink, and the rules are needed
            // there.
            Nic = announce.IsBeyondSegment && nic == "lo" ? null : nic,
            Label = label,
            PrefixLength = ReadPrefix(r, address),
            Broadcast = ReadBroadcast(r, address),
            Flags = dadFlag | routeFlag,
            PortMaps = ReadPortMaps(r),

            // IPv6 would use the newest preferred address as the source of everything that the node sends.
            PreferredLifetime = isIPv6 && r.Given("preferred_lft") is null ? 0 : ReadLifetime(r),
            Protocol = (byte)r.Number("proto", 0, 255),
            ArpCount = r.Number("arp_count", 0, 10_000),
            ArpIntervalMs = r.Number("arp_interval", 1, 600_000),
            ArpCountRefresh = r.Number("arp_count_refresh", 0, 1000),
            ArpRepliesOnly = options?.Split(' ').Contains("-A") == true,
            CheckLink = r.Flag("check_link_status"),
            ProbeFirst = r.Flag("run_arping"),
            FlushRoutes = r.Flag("flush_routes"),
            Guard = r.Flag("guard"),
            GuardProbes = r.Number("guard_probes", 1, 20),
            EarlyTakeover = r.Flag("early_takeover"),
            MovesToHealthiest = r.Flag("move_to_fittest"),
            DrainMs = r.Time("drain_limit", MaxDrainMs,
                "a time up to 24h, such as 30min; 0: a move closes all connections"),
            ResetDelayMs = r.Time("reset_delay", 60_000, "a time up to 60s, such as 1500ms; 0: no delay"),
            IsDrainAsked = r.Given("drain_limit") is not null,
            DrainIdleMs = r.Time("drain_idle", MaxDrainMs,
                "a time up to 24h, as 5min; not below drain_limit: never"),
            Unknown = [.. r.Unknown()],
        };
    }

    /// <summary>The address to add on an interface.</summary>
    public AddressInfo On(LinkInfo link, byte prefix) => new(link.Index, Address, prefix)
    {
        Broadcast = BroadcastFor(prefix),
        Label = IsIPv4 && Label is not null ? $"{link.Name}:{Label}" : null,
        Flags = Flags,
        Scope = Address.IsIPv6LinkLocal ? (byte)253 : (byte)0,
        PreferredLifetime = PreferredLifetime,
        Protocol = Protocol,
    };

    /// <summary>
    /// Returns a failure if the label is too long together with this interface's name, or null if it fits.
    /// </summary>
    public Outcome? LabelFailure(LinkInfo link)
    {
        if (Label is null || link.Name.Length + 1 + Label.Length <= MaxLabel)
        {
            return null;
        }

        return new Outcome(Ocf.NotConfigured,
            $"parameter iflabel=\"{Label}\": \"{link.Name}:{Label}\" is longer than {MaxLabel} characters");
    }

    private IPAddress? BroadcastFor(byte prefix)
    {
        if (Broadcast is null)
        {
            return null;
        }

        if (Broadcast is not ("+" or "-"))
        {
            return IPAddress.Parse(Broadcast);
        }

        byte[] b = Address.GetAddressBytes();
        for (int bit = prefix; bit < 32; bit++)
        {
            byte mask = (byte)(0x80 >> (bit % 8));
            b[bit / 8] = Broadcast == "+" ? (byte)(b[bit / 8] | mask) : (byte)(b[bit / 8] & ~mask);
        }

        return new IPAddress(b);
    }

    /// <summary>
    /// Validates the parameter <c>protection</c>. A start does not call this, because the daemon treats an invalid
    /// value as off.
    /// </summary>
    public static void CheckProtection(ParameterReader r)
    {
        string value = r.Text("protection")!;
        if (value.ToLowerInvariant() is not ("kubernetes" or "auto" or "on" or "off"))
        {
            r.Wrong("protection", value, "auto, on or off, or kubernetes");
        }
    }

    private static IPAddress? ReadAddress(ParameterReader r)
    {
        const string expected = "one IPv4 address (192.0.2.1) or IPv6 address (2001:db8::1)";
        if (r.Text("ip") is not { } text)
        {
            r.Missing("ip", expected);
            return null;
        }

        bool whole = text.Contains(':') || text.Count(static c => c == '.') == 3;
        if (!whole || text.Contains('%') || text.Contains('[') || !IPAddress.TryParse(text, out var address))
        {
            r.Wrong("ip", text, expected);
            return null;
        }

        return address;
    }

    private static (string? Nic, string? Label) ReadNic(ParameterReader r, IPAddress? address)
    {
        string? nic = r.Text("nic"), label = r.Text("iflabel");
        if (nic is null)
        {
            if (address is { IsIPv6LinkLocal: true })
            {
                r.Missing("nic", "the interface of a link-local address");
            }
        }
        else if (nic.Split(':', 2) is [var name, var suffix])
        {
            // This form is deprecated. The label in the interface's name takes precedence over iflabel.
            nic = name;
            label = suffix;
        }

        return (nic, label);
    }

    private static byte? ReadPrefix(ParameterReader r, IPAddress? address)
    {
        if (address is null || r.Text("cidr_netmask") is not { } text)
        {
            return null;
        }

        bool ipv4 = address.AddressFamily == AddressFamily.InterNetwork;
        if (ipv4 && text.Count(static c => c == '.') == 3 && IPAddress.TryParse(text, out var mask)
            && PrefixOf(mask) is { } bits)
        {
            return bits;
        }

        int high = ipv4 ? 32 : 128;
        if (byte.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out byte value) && value <= high)
        {
            return value;
        }

        r.Wrong("cidr_netmask", text,
            $"a prefix length from 0 to {high}{(ipv4 ? ", or a netmask 255.255.255.0" : "")}");
        return null;
    }

    private static byte? PrefixOf(IPAddress mask)
    {
        Span<byte> b = stackalloc byte[4];
        mask.TryWriteBytes(b, out _);
        uint bits = System.Buffers.Binary.BinaryPrimitives.ReadUInt32BigEndian(b);
        int ones = System.Numerics.BitOperations.LeadingZeroCount(~bits);
        if (ones == 32 || bits << ones == 0)
        {
            return (byte)ones;
        }

        return null;
    }

    private static string? ReadBroadcast(ParameterReader r, IPAddress? address)
    {
        if (r.Text("broadcast") is not { } text)
        {
            return null;
        }

        if (address is { AddressFamily: AddressFamily.InterNetworkV6 })
        {
            r.Conflict("broadcast", text, "nothing: IPv6 has no broadcast");
            return null;
        }

        bool whole = text.Count(static c => c == '.') == 3 && IPAddress.TryParse(text, out _);
        if (text is not ("+" or "-") && !whole)
        {
            r.Wrong("broadcast", text, "an IPv4 address, + or -");
        }

        return text;
    }

    private static PortMap[] ReadPortMaps(ParameterReader r)
    {
        string? text = r.Text(PortMap.Parameter);
        var maps = PortMap.Parse(text);
        if (text is not null && maps is [])
        {
            r.Wrong(PortMap.Parameter, text, PortMap.Expected);
        }
        else if (text is not null && !r.Flag("guard"))
        {
            r.Conflict(PortMap.Parameter, text, "nothing, because guard is off");
        }

        return maps;
    }

    private static uint ReadLifetime(ParameterReader r)
    {
        string text = r.Text("preferred_lft")!;
        if (text == "forever")
        {
            return AddressInfo.Forever;
        }

        if (uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint seconds))
        {
            return seconds;
        }

        r.Wrong("preferred_lft", text, "forever or a number of seconds");
        return AddressInfo.Forever;
    }
}
