using System.Globalization;
using System.Runtime.CompilerServices;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// Plays the kept seeds and a few changes of them. <c>tests/tools/fuzz.sh</c> makes a campaign of that: it sets
/// BUOY_FUZZ_MINUTES, and has the code tell which branches an input takes.
/// </summary>
public sealed class FuzzTests
{
    [Fact]
    public void Hpack_OfAnyBytes_AgreesWithAPlainDecoder() => Run("hpack", new HpackTarget());

    [Fact]
    public void Frames_OfAnyBytes_BecomeWholeMessagesOrNone() => Run("frames", new FrameTarget());

    [Fact]
    public void Qpack_OfAnyBytes_AgreesWithAPlainDecoder() => Run("qpack", new QpackTarget());

    [Fact]
    public void Http3_OfAnyBytes_HasOneReading() => Run("http3", new Http3Target());

    [Fact]
    public void Http1_OfAnyBytes_IsPassedOnWithOneReading() => Run("http1", new Http1Target());

    [Fact]
    public void Hello_OfAnyBytes_IsReadWithinThem()
    {
        Assert.SkipWhen(Buoy.Tls.TlsLibrary.Problem is not null, "OpenSSL 3 is not installed");
        using var target = new HelloTarget();
        Run("hello", target);
    }

    [Fact]
    public void Fastcgi_OfAnyBytes_HasOneReading() => Run("fastcgi", new FastCgiTarget());

    [Fact]
    public void Spop_OfAnyBytes_HasOneReading() => Run("spop", new SpopTarget());

    [Fact]
    public void Lines_OfExtensions_AreTakenOrRefusedWithTheirPlace() => Run("lines", new ExtensionLinesTarget());

    [Fact]
    public void Rules_OfAnyBytes_StayWithinThem()
    {
        using var target = new RulesTarget();
        Run("rules", target);
    }

    [Fact]
    public void Dns_OfAnyBytes_GivesOnlyWhatWasAskedFor() => Run("dns", new DnsTarget());

    [Fact]
    public void Peers_OfAnyBytes_LeaveSoundTables() => Run("peers", new PeersTarget());

    [Fact]
    public void Proxy_OfAnyBytes_HasOneLength() => Run("proxy", new ProxyTarget());

    [Fact]
    public void Ring_OfAnyBytes_IsDroppedOrForwardedAsItIs()
    {
        using var target = new RingTarget();
        Run("ring", target);
    }

    [Fact]
    public void Heartbeat_OfAnyBytes_CountsOnlySignedAndOnce() => Run("heartbeat", new HeartbeatTarget());

    [Fact]
    public void Witness_OfAnyBytes_CountsOnlySigned() => Run("witness", new WitnessTarget());

    private static void Run(string name, IFuzzTarget target, [CallerFilePath] string here = "")
    {
        string seeds = Path.Combine(Path.GetDirectoryName(here)!, "seeds", name + ".txt");
        if (Environment.GetEnvironmentVariable("BUOY_FUZZ_MINUTES") is not { } minutes)
        {
            new Campaign(target, seeds, new Random(1)).Try(1000);
            return;
        }

        int seed = int.Parse(Environment.GetEnvironmentVariable("BUOY_SEED_FROM") ?? "1", CultureInfo.InvariantCulture);
        new Campaign(target, seeds, new Random(seed)).Run(
            TimeSpan.FromMinutes(double.Parse(minutes, CultureInfo.InvariantCulture)),
            Path.Combine(AppContext.BaseDirectory, name + ".progress"));
    }
}
