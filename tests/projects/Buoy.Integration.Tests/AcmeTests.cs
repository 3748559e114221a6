using Buoy.Features.Demo;
using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>A pair gets its certificate from Pebble, the test authority of ACME, in a chroot and as nobody.</summary>
public sealed class AcmeTests
{
    [Fact]
    [Long(Tier.Soak)]
    public void Certificate_ThatOneNodeGot_IsServedAndRenewedByTheOther()
    {
        using var c = LabCluster.Bare();
        var authority = Start(c);
        string one = c.Holder(), two = c.Other(one);
        c.WaitFor(() => Served(one).Contains("Pebble", StringComparison.Ordinal), c.Logs, 90_000);
        string first = Served(one);

        c.WaitFor(() => Kept(two) is var kept && kept.Contains("certificate:") && kept.Contains("challenge:"), c.Logs);
        c.World.Crash(one);
        Assert.Equal(first, FirstServed(two));

        // The node that is away misses a renewal, and learns of it when it is back.
        Shell(two, "echo acme renew /etc/haproxy/app.pem | socat - /run/admin.sock");
        c.WaitFor(() => Served(two) is [_, ..] now && now != first, c.Logs, 90_000);
        string second = Served(two);
        c.World.Boot(one);
        Shell(one, "mkdir -p /run/jail");
        c.World.StartDaemon(one);
        c.WaitFor(() => c.Online(two).Length == 2 && Kept(one) == Kept(two), c.Logs);
        c.WaitIdle();
        c.World.Crash(two);
        Assert.Equal(second, FirstServed(one));
        Assert.Equal("600\n", Shell(one, "stat -c %a /var/lib/buoy/acme"));

        authority.StandardInput.Close();
        Assert.Equal("1 accounts, 2 orders", authority.StandardOutput.ReadLine());

        string Shell(string node, string line) => c.World.InNode(node, ["sh", "-c", line]).Output;
        string Kept(string node) => Shell(node, "sort /var/lib/buoy/acme");
        string Served(string node) =>
            Shell(node, "openssl s_client -connect 127.0.0.1:443 </dev/null | openssl x509 -noout -issuer -serial");
        string FirstServed(string node)
        {
            string served = "";
            c.WaitFor(() => (served = Served(node)).Length > 0, c.Logs);
            return served;
        }
    }

    /// <summary>Gives the authority.</summary>
    private static System.Diagnostics.Process Start(LabCluster c)
    {
        _ = SharedData.RequireProgram("pebble");
        string at = $"{c.World.Network.Server(1)}", front = $"{c.World.Network.Vip}";
        var authority = c.World.StartInHost(
            LabNetwork.Servers[0],
            ["bash", Path.Combine(SharedData.Repository, "tests/balancer/authority.sh"), front]);
        Assert.Equal("up", authority.StandardOutput.ReadLine());
        foreach (string node in c.World.Nodes)
        {
            c.World.InNode(node, ["sh", "-c", "mkdir /run/jail; cat > /etc/haproxy/haproxy.cfg"], Config(at))
                .Require("the file");
        }

        c.StartDaemons();
        c.AwaitAllOnline();
        c.Configure(ExampleFiles.Load().ClusterCrm);
        c.WaitIdle();
        return authority;
    }

    private static string Config(string authority) => $"""
        global
          expose-experimental-directives
          httpclient.ssl.verify none
          stats socket /run/admin.sock level admin
          chroot /run/jail
          user nobody
        acme test
          directory https://{authority}:14000/dir
          account-key /etc/haproxy/account.key
          keytype ECDSA
          map virt@acme
        frontend web
          mode http
          timeout client 9s
          bind :80
          bind :443 ssl
          ssl-f-use crt /etc/haproxy/app.pem acme test domains app.test
          http-request set-var(txn.t) path,field(-1,/)
          http-request return content-type text/plain lf-string %[var(txn.t)].%[var(txn.t),map(virt@acme)]

        """;
}
