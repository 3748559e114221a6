using Buoy.Balancer.Control.Cli;

namespace Buoy.Replication.Tests;

/// <summary>Each runtime command reaches as far as its declaration says.</summary>
public sealed class CommandTableTests
{
    private static readonly string[] Examples =
    [
        .. from kind in (string[])["map virt@m", "acl virt@a"]
           from line in (string[])[$"add {kind} k v", $"del {kind} k", $"clear {kind}", $"prepare {kind}"]
           select line,
        "commit map @1 virt@m", "commit acl @1 virt@a", "add map virt@m k v", "set map virt@m k w",
        .. from what in (string[])["server b/s1", "health b/c", "agent b/c", "frontend f", "dynamic-cookie backend b"]
           from verb in (string[])["disable", "enable"]
           select $"{verb} {what}",
        .. from kind in (string[])["cert", "ca-file", "crl-file"]
           from verb in (string[])["new", "del"]
           select $"{verb} ssl {kind} x.pem",
        "add server b/x 192.0.2.9:80", "del server b/x", "set server b/s1 state drain", "set weight b/s1 2",
        "set maxconn server b/s1 5", "set maxconn frontend f 5", "set maxconn global 50", "set var proc.v int(1)",
        "set rate-limit connections global 9", "set dynamic-cookie-key backend b secret", "clear counters",
        "set table f key k data.gpc0 1", "clear table f", "shutdown frontend f",
    ];

    /// <summary>They succeed only with certificates, so only their descriptions are looked at.</summary>
    private static readonly string[] OfTls =
    [
        "commit ssl cert", "commit ssl ca-file", "commit ssl crl-file", "add ssl crt-list", "del ssl crt-list",
        "set ssl ocsp-response", "set ssl tls-key",
    ];

    [Fact]
    public void ReplicatedCommands_AllSendAChange()
    {
        Assert.All(Named(CliScope.Replicated).Except(OfTls), static words =>
            Assert.Contains(Examples, line => line.StartsWith(words, StringComparison.Ordinal)));
        using var c = new SimulatedCluster(1, active: 0)
        {
            MoreServers = "cookie c insert dynamic\nserver c 127.0.0.1:1 disabled check agent-check agent-port 1",
        };
        c.Restart(0);
        foreach (string line in Examples)
        {
            int before = c[0].Sent;
            string response = c[0].Run(line);
            c[0].Exchange();
            Assert.True(c[0].Sent > before, $"{line}: {response}");
        }

        Assert.All(CliCommands.All.IntersectBy(OfTls, static x => x.Words), command => Assert.NotNull(c[0].On(plane =>
        {
            var changes = plane.State.Config.Certificates.Changes;
            changes.PendingAuthorities["ca-file"] = changes.PendingAuthorities["crl-file"] = ("x.pem", []);
            changes.Prepare("x.pem", new Tls.CertificateTexts([]));
            return command.Describe!(plane.Cli.Context(), [.. command.Path, "x.pem"])?.Invoke();
        })));
    }

    /// <summary>pair.md names them. One more needs a reason, and a line there.</summary>
    [Fact]
    public void LocalCommands_AreThoseOfTheManual() => Assert.Equal(
        "abort ssl ca-file, abort ssl cert, abort ssl crl-file, acme renew, add ssl ca-file, check backends, "
        + "check server, experimental-mode, expert-mode, operator, set profiling, set severity-output, "
        + "set ssl ca-file, set ssl cert, set ssl crl-file, set timeout, shutdown session, shutdown sessions server, "
        + "update ssl ocsp-response, user, prompt, quit",
        string.Join(", ", Named(CliScope.Local)));

    [Fact]
    public void ReadingCommands_HaveNoVerbThatChanges() => Assert.All(
        Named(CliScope.Reads), static words => Assert.Matches("^(show|get|dump|echo|help|wait|acme status)", words));

    private static IEnumerable<string> Named(CliScope reach) =>
        CliCommands.All.Where(c => c.Reach == reach).Select(static c => c.Words);
}
