using System.Security.Authentication;
using Buoy.Balancer.Tests.Control;

namespace Buoy.Balancer.Tests.Health;

/// <summary>Checks over TLS: HAProxy and ours must ask the same, and say the same of it.</summary>
[Collection(Alone.Name)]
[Long(Tier.Compare)]
public sealed class TlsCheckTests
{
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

    /// <summary>What kubeadm's guide writes about the API servers.</summary>
    private const string Kubeadm =
        "mode tcp;option httpchk;http-check connect ssl;http-check send meth GET uri /healthz;"
        + "http-check expect status 200;balance roundrobin";

    /// <summary>What kubespray writes; kind writes the same without the expectation.</summary>
    private const string Kubespray =
        "mode tcp;balance leastconn;option httpchk GET /healthz;http-check expect status 200;"
        + "default-server inter 15s downinter 15s rise 2 fall 2 slowstart 60s maxconn 1000 maxqueue 256 weight 100";

    private enum Peer
    {
        Https,
        Silent,
        Text,
        OldVersion,
        WantsCertificate,
        NoAnswer,
        Nobody,
    }

    /// <summary>Lines of the backend, options of the server line ("CA", "CLIENT": files), who answers.</summary>
    private sealed record Case(string Lines, string Options, Peer Peer = Peer.Https);

    private static readonly Case[] Kubernetes =
    [
        new(Kubeadm, "verify none"), new(Kubespray, "check-ssl verify none"),
        new("mode tcp;option httpchk GET /healthz", "check-ssl verify none resolve-prefer ipv4"),
        new(Kubeadm, "verify required ca-file CA"), new(Kubeadm, "verify none", Peer.NoAnswer),
        new(Kubeadm, "verify none", Peer.Nobody), new(Kubeadm, "verify none", Peer.Text),
    ];

    private static readonly Case[] Others =
    [
        new("", "check-ssl verify none"), new("", "check-ssl verify none", Peer.Silent),
        new("", "check-ssl verify none", Peer.Text),
        new("", "check-ssl verify none no-check-ssl"), new("", "check-ssl verify none", Peer.Nobody),
        new("", "check-ssl ca-file CA"), new("", "check-ssl ca-file CLIENT"), new("", "check-ssl ca-file @system-ca"),
        new("", "check-ssl ca-file CA verifyhost good.test"), new("", "check-ssl ca-file CA verifyhost x.wild.test"),
        new("", "check-ssl ca-file CA verifyhost bad.test"), new("", "check-ssl ca-file CA verifyhost subject.test"),
        new("", "check-ssl ca-file CA check-sni bad.test"), new("", "check-ssl ca-file CA check-sni GOOD.test"),
        new("", "check-ssl ca-file CA check-sni bad.test verifyhost good.test"),
        new("", "check-ssl verify none verifyhost bad.test ca-file CA"),
        new("", "check-ssl verify none", Peer.OldVersion),
        new("", "check-ssl verify none force-tlsv13", Peer.OldVersion),
        new("", "check-ssl verify none no-tlsv13 ciphers ECDHE-ECDSA-AES256-GCM-SHA384"),
        new("", "check-ssl verify none ssl-min-ver TLSv1.3 ciphersuites TLS_AES_128_GCM_SHA256"),
        new("option httpchk GET /readyz", "check-ssl verify none check-sni a.b check-alpn http/1.1"),
        new("option httpchk GET /readyz", "check-ssl verify none sni str(a.b) alpn http/1.1"),
        new("option httpchk GET /readyz", "check-ssl verify none crt CLIENT", Peer.WantsCertificate),
        new("option httpchk;http-check connect default",
            "check-ssl verify none check-sni line.test check-alpn http/1.1"),
        new("option httpchk;http-check connect ssl", "verify none check-sni line.test check-alpn http/1.1"),
        new("option httpchk;http-check connect ssl sni rule.test alpn http/1.1", "verify none check-sni line.test"),
        new("option tcp-check", "check-ssl verify none"), new("option tcp-check;tcp-check connect ssl", "verify none"),
        new("option tcp-check", "check-ssl verify none", Peer.Silent),
        new("option tcp-check;tcp-check connect ssl", "verify none", Peer.Silent),
        new("option tcp-check;tcp-check connect ssl", "verify none", Peer.Text),
        new(@"option tcp-check;tcp-check connect ssl;tcp-check send GET\ /a\r\n;tcp-check expect string 200",
            "verify none"),
        new(@"option tcp-check;tcp-check connect ssl;tcp-check send GET\ /a\r\n;tcp-check expect string 500",
            "verify none"),
        new("option redis-check", "check-ssl verify none"), new("option ssl-hello-chk", "verify none"),
    ];

    [Fact]
    public void KubernetesFiles_OnBoth_AskAndSayTheSame()
    {
        string[] said = Compare(Kubernetes);
        Assert.All(said.Take(4), line => Assert.Contains(
            "succeeded, reason: Layer7 check passed, code: 200", line, StringComparison.Ordinal));
        Assert.All(said.Skip(4), line => Assert.Contains("failed", line, StringComparison.Ordinal));
    }

    [Fact]
    public void EverySetting_OnBoth_AsksAndSaysTheSame() => Compare(Others);

    /// <summary>What ours says of each.</summary>
    private static string[] Compare(Case[] cases)
    {
        using var scratch = new Scratch();
        var authority = new TestAuthority(scratch.Folder);
        using var certificate = authority.Issue("subject.test", ["good.test", "*.wild.test"]);
        var servers = cases.Select(c => (IDisposable?[])[Serve(c.Peer), Serve(c.Peer)]).ToArray();
        var pair = new ConfigPair(which => string.Concat(cases.Select((c, i) =>
            $"backend c{i}\n" + string.Concat(c.Lines.Split(';').Select(l => $"  {l}\n"))
            + $"  server s 127.0.0.1:{Port(servers[i][which])} check inter 3s fastinter 3s downinter 3s fall 1 rise 1 "
            + c.Options.Replace("CA", authority.File, StringComparison.Ordinal).Replace(
                "CLIENT", authority.Client, StringComparison.Ordinal)
            + "\n")));
        var results = new List<(string Haproxy, string Buoy)>();
        var ours = new string[cases.Length];
        for (int i = 0; i < cases.Length; i++)
        {
            string[] said = [.. Enumerable.Range(0, 2).Select(w => pair.First(w, $"Health check for server c{i}/s "))];
            ours[i] = said[1];
            string[] heard = [.. servers[i].Select(s => s is TlsServer t && t.Heard.Count > 0 ? t.Heard[0] : "")];
            results.Add(($"{said[0]}\n{heard[0]}", $"{said[1]}\n{heard[1]}"));
        }

        pair.Dispose();
        foreach (var s in servers.SelectMany(s => s))
        {
            s?.Dispose();
        }

        Assert.All(results, static r => KnownDifferences.Require(r.Haproxy, r.Buoy));
        return ours;

        IDisposable? Serve(Peer peer) => peer switch
        {
            Peer.Nobody => null, Peer.Silent => new ScriptedServer(null, null, ScriptEnd.Open),
            Peer.Text => new ScriptedServer(null, ["HTTP/1.1 400 Bad Request\r\n\r\n"]),
            Peer.OldVersion => new TlsServer(certificate, Ok, SslProtocols.Tls12),
            Peer.WantsCertificate => new TlsServer(certificate, Ok, asksForCertificate: true),
            Peer.NoAnswer => new TlsServer(certificate, null), _ => new TlsServer(certificate, Ok),
        };
    }

    private static int Port(IDisposable? server) =>
        server switch { TlsServer t => t.Port, ScriptedServer s => s.Port, _ => 1 };
}
