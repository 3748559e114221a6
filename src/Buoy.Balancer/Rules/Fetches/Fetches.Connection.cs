using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>Addresses and names of the connection and of the sections it passes (manual 7.3.2, 7.3.3).</summary>
internal static unsafe class ConnectionFetches
{
    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("src", "", SampleType.Ipv4, SampleSource.ClientAddress, Src),
        new("src_port", "", SampleType.Sint, SampleSource.ClientAddress, SrcPort),
        new("dst", "", SampleType.Ipv4, SampleSource.ClientAddress, Dst),
        new("dst_port", "", SampleType.Sint, SampleSource.ClientAddress, DstPort),
        new("fc_src", "", SampleType.Ipv4, SampleSource.ClientAddress, FcSrc) { NeedsStream = true },
        new("fc_src_port", "", SampleType.Sint, SampleSource.ClientAddress, FcSrcPort) { NeedsStream = true },
        new("fe_name", "", SampleType.Str, SampleSource.Frontend, FeName),
        new("be_name", "", SampleType.Str, SampleSource.Backend, BeName),
        new("srv_name", "", SampleType.Str, SampleSource.Server, SrvName),
    ];

    private static bool Src(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        SocketSamples.Address(scope.Source, ref sample);

    private static bool SrcPort(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        SocketSamples.Port(scope.Source, ref sample);

    private static bool Dst(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        scope.LoadDestination() && SocketSamples.Address(scope.Destination, ref sample);

    private static bool DstPort(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        scope.LoadDestination() && SocketSamples.Port(scope.Destination, ref sample);

    private static bool FcSrc(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        SocketSamples.Address(scope.ConnectionSource, ref sample);

    private static bool FcSrcPort(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        SocketSamples.Port(scope.ConnectionSource, ref sample);

    private static bool FeName(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        ProxyName(scope, scope.Frontend, ref sample);

    private static bool BeName(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        ProxyName(scope, scope.Section, ref sample);

    private static bool SrvName(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        scope.Config is { } config && scope.Server >= 0 && Text(scope, config.Servers[scope.Server].Name, ref sample);

    private static bool ProxyName(SampleScope scope, int proxy, ref Sample sample) =>
        scope.Config is { } config && proxy >= 0 && Text(scope, config.Proxies[proxy].Name, ref sample);

    private static bool Text(SampleScope scope, string text, ref Sample sample)
    {
        byte* p = scope.Temporary.Take(text.Length);
        if (p == null)
        {
            return false;
        }

        for (int i = 0; i < text.Length; i++)
        {
            p[i] = (byte)text[i];
        }

        sample.SetText(p, text.Length);
        return true;
    }
}
