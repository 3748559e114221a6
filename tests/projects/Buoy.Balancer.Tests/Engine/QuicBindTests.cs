using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Host;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>How QUIC binds are loaded, and what a cluster learns of their connections.</summary>
public sealed class QuicBindTests : IQuicObserver, IDisposable
{
    private const string Good = "bind quic4@:2 ssl crt PEM";

    private readonly string _directory = Directory.CreateTempSubdirectory("buoy-quic-").FullName;
    private readonly BlockingCollection<(long Number, IPEndPoint? Local, IPEndPoint? Client, string Token)> _seen = [];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("bind quic4@:2", "needs 'ssl'")]
    [InlineData("bind quic4@:2 ssl", "no SSL certificate")]
    [InlineData("bind quic4@:2 ssl crt /nonexistent", "/nonexistent")]
    [InlineData(Good + " accept-proxy", "PROXY")]
    [InlineData(Good + " verify required", "without a CA")]
    [InlineData(Good + " ciphersuites TLS_AES_128_CCM_SHA256", "AES-GCM or ChaCha20")]
    [InlineData(Good + "\nmode tcp", "'mode http'")]
    [InlineData(Good + "\nquic-initial deny", "'quic-initial' rule at")]
    [InlineData(Good + "\nquic-initial reject if unknown", "'quic-initial' rule at")]
    [InlineData(Good + "\nquic-initial reject if { src_conn_cnt(none) gt 1 }", "'quic-initial' rule at")]
    [InlineData("defaults d\nmode http\nquic-initial deny\nfrontend g from d\n" + Good, "'quic-initial' rule at")]
    public void Bind_ThatIsWrong_IsRefusedAndSkippedAtAClustersStart(string lines, string why)
    {
        Assert.Null(Load(lines).Config);

        var result = Load(lines, survives: true);
        Assert.All(result.Diagnostics, static d => Assert.True(d.Advisory && d.Text.Contains("a.cfg:"), d.Text));
        Assert.Contains(why, Assert.Single(result.Config!.SkippedQuic));
        Assert.Null(Assert.Single(result.Config.Binds).Quic);
    }

    [Fact]
    public void Bind_ThatOffersNoHttp3_IsSkipped() =>
        Assert.Contains("'h3' in 'alpn'", Assert.Single(Load(Good + " alpn h2").Config!.SkippedQuic));

    [Fact]
    public void EarlyData_IsAWarning() =>
        Assert.Contains("after the handshake", Assert.Single(Load(Good + " allow-0rtt").Diagnostics).Text);

    [Fact]
    public void Bind_WithoutTheLibrary_IsSkipped() =>
        Assert.Equal(["bind quic4@:2: none"], Load(Good, library: "none").Config!.SkippedQuic);

    [Theory]
    [InlineData("no-quic")]
    [InlineData("tune.quic.listen off")]
    public void Bind_ThatIsTurnedOff_IsLeftOutWithoutAWarning(string line)
    {
        var result = Load($"{Good}\nglobal\n{line}", library: "none");
        Assert.Empty(result.Diagnostics);
        Assert.Equal((1, 0), (result.Config!.Binds.Count, result.Config.Extensions.Count));
    }

    [Theory]
    [InlineData(" quic-cc-algo nocc", "cubic, newreno or bbr")]
    [InlineData(" quic-cc-algo bbr(1k)", "from 10k to 4g")]
    [InlineData("\nglobal\ntune.quic.frontend.max-streams-bidi 0", "from 1 to 2147483647, but got '0'")]
    [InlineData("\nglobal\ntune.quic.frontend.max-idle-timeout soon", "a time, but got 'soon'")]
    public void Setting_ThatIsWrong_IsRefusedAndSkippedAtAClustersStart(string rest, string said)
    {
        Assert.Null(Load(Good + rest).Config);

        var result = Load(Good + rest, survives: true);
        Assert.Contains(result.Diagnostics, d => d.Advisory && d.Text.Contains(said));
        Assert.NotNull(result.Config!.Binds[1].Quic);
    }

    [Fact]
    public void TcpBinds_KeepTheirNumbers() => Assert.Equal(
        [(":3", 2), ("quic4@:2", 3)], Load($"{Good}\nbind :3").Config!.Binds.Skip(1).Select(b => (b.Text, b.Id)));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Observer_FollowsAClientUntilItsAddressIsClosed(bool onlyIdle)
    {
        const string Python = "/var/cache/buoy/aioquic/bin/python";
        Assert.SkipUnless(File.Exists(Python), "aioquic is missing: tests/balancer/http3/packages.sh installs it");
        var local = new IPEndPoint(IPAddress.Parse("127.0.0.9"), Harness.FreePort());
        var config = Load($"disabled\nfrontend g\nbind quic4@{local} ssl crt PEM", Linux.Ngtcp2.Problem).Config!;
        var state = BalancerStates.Create(config, InitialAddresses.Resolve(config));
        using var plane = new DataPlane(state, new LogRecorder(), null);
        state.Quic.Observer = this;
        Assert.Empty(plane.Bind());
        plane.Start();
        using var process = Process.Start(new ProcessStartInfo(Python, ["-Bc", $"""
            from http3.h3client import Connection, ORDERLY
            from http3.loop import finish, wait
            c = Connection({local.Port}, "{local.Address}")
            wait(lambda: c.is_acknowledged and c.quic._peer_cid_available)
            input()
            c.rebind(); c.quic.change_connection_id(); c.quic.send_ping(0)
            print(c.socket.getsockname()[1], c.quic._peer_cid.stateless_reset_token.hex().upper(), flush=True)
            assert finish(c).end == ORDERLY and (c.http.goaway == 0) == {onlyIdle}
            """])
        {
            WorkingDirectory = $"{SharedData.Repository}/tests/balancer",
            RedirectStandardInput = true, RedirectStandardOutput = true,
        })!;
        var first = Next();
        state.Quic.Close(IPAddress.Loopback, onlyIdle: false);
        process.StandardInput.WriteLine();

        // The new ID counts at once, the new address when it is proved.
        var (renamed, moved) = (Next(), Next());
        Assert.Equal((first.Number, local, first.Client, moved.Token), renamed);
        Assert.Equal(process.StandardOutput.ReadLine(), $"{moved.Client!.Port} {moved.Token}");
        state.Quic.Close(local.Address, onlyIdle);
        Assert.Equal((first.Number, null, null, ""), Next());
        Assert.True(process.WaitForExit(20_000));
        Assert.Equal(0, process.ExitCode);
    }

    [Fact]
    public void Port_ThatIsTaken_FailsTheStartIfNothingElseListens()
    {
        using var other = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var config = Load($"disabled\nfrontend g\nbind quic4@{other.Client.LocalEndPoint} ssl crt PEM").Config!;
        var state = BalancerStates.Create(config, InitialAddresses.Resolve(config));
        using var plane = new DataPlane(state, new LogRecorder(), null);
        Assert.Contains("already in use", Assert.Single(plane.Bind()).Error);
        Assert.Contains("already in use", Assert.Single(state.Quic.Skipped));
        Assert.False(state.Quic.IsListening);
    }

    private (long Number, IPEndPoint? Local, IPEndPoint? Client, string Token) Next() =>
        _seen.TryTake(out var next, 20_000) ? next : throw new TimeoutException("the observer was not called");

    void IQuicObserver.OnPath(long connection, IPEndPoint local, IPEndPoint client, ReadOnlySpan<byte> resetToken) =>
        _seen.Add((connection, local, client, Convert.ToHexString(resetToken)));

    void IQuicObserver.OnClosed(long connection) => _seen.Add((connection, null, null, ""));

    private LoadResult Load(string lines, string? library = null, bool survives = false)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=a", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        string pem = $"{_directory}/a.pem", file = $"{_directory}/a.cfg";
        File.WriteAllLines(pem, [certificate.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        File.WriteAllText(
            file, $"defaults\nmode http\ntimeout client 90s\nfrontend f\nbind :1\n{lines.Replace("PEM", pem)}\n");
        var options = new LoadOptions { QuicProblem = () => library, SurvivesMistakes = survives };
        return ConfigurationLoader.Load([file], options);
    }
}
