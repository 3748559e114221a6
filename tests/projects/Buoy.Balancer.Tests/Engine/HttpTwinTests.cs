using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Balancer.Tests.Balance;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>What clients, servers and logs see of HTTP streams, beside the original.</summary>
public sealed partial class HttpTwinTests
{
    private const string Logged = "  mode http\n  option httplog\n";

    private static string Get(string target) => $"GET {target} HTTP/1.1\r\nhost: h\r\n\r\n";

    [Fact]
    [Long(Tier.Compare)]
    public void Buffer_Above64KB_HoldsHeadAndBody() => LargeBuffer(alone: false);

    [Fact]
    public void Buffer_Above64KBWithoutHaproxy_HoldsHeadAndBody() => LargeBuffer(alone: true);

    private static void LargeBuffer(bool alone)
    {
        using var twin = new Twin(
            "frontend f\n  bind 127.0.0.1:PORT\n  option http-buffer-request\n"
            + "  http-request return status 200 content-type text/plain lf-string \"%[req.body_len] "
            + "%[req.hdr(x),length]\"\n",
            global: "  tune.bufsize 131072\n", alone: alone);
        string seen = twin.Same(side => side.Exchange(
            $"POST / HTTP/1.1\r\nhost: h\r\nx: {new string('x', 30_000)}\r\ncontent-length: 70000\r\nconnection: "
                + $"close\r\n\r\n{new string('y', 70_000)}"));
        Assert.EndsWith("70000 30000", seen);
    }

    /// <summary>A listener for both families: such a client has an address of IPv6 everywhere.</summary>
    [Fact]
    [Long(Tier.Compare)]
    public void Client_OfIPv4AtIPv6_HasItsMappedAddress() => MappedAddress(alone: false);

    [Fact]
    public void Client_OfIPv4AtIPv6WithoutHaproxy_HasItsMappedAddress() => MappedAddress(alone: true);

    private static void MappedAddress(bool alone)
    {
        Assert.SkipUnless(Socket.OSSupportsIPv6, "this machine has no IPv6");
        using var backend = Backend.Http(head =>
        {
            string body = string.Join('|', Forwarded().Matches(head).Select(m => m.Value.Trim()));
            return $"HTTP/1.1 200 OK\r\ncontent-length: {body.Length}\r\n\r\n{body}";
        });
        using var twin = new Twin(
            $"listen f\n  bind :::PORT v4v6\n  option forwardfor except 127.0.0.0/8\n  http-request set-header x-src "
                + $"%[src]\n"
            + $"  http-request set-header x-in %[src,ipmask(8)]\n  server s1 127.0.0.1:{backend.Port}\n",
            defaults: Logged, alone: alone);
        string seen = twin.Same(side =>
        {
            using var s = side.Open();
            string name = $"::ffff:{s.LocalEndPoint} ";
            string answer = Side.Ask(s, Get("/")).Body;
            (side == twin.Ours ? twin.OurLog : twin.HaproxyLog).WaitFor(name);
            return answer;
        });
        Assert.Contains("x-forwarded-for: ::ffff:127.0.0.1", seen);
    }

    /// <summary>Timers, status and bytes of requests that got no answer of a server.</summary>
    [Theory]
    [InlineData("refused", "")]
    [InlineData("gone", "  option abortonclose\n")]
    [InlineData("queued", "  option abortonclose\n")]
    [InlineData("redirected", "")]
    [Long(Tier.Compare)]
    public void Log_OfWhatNoServerAnswered_IsTheSame(string how, string options)
    {
        using var silent = new Backend(s =>
        {
            var buffer = new byte[4096];
            while (s.Receive(buffer) > 0)
            {
            }
        });
        using var twin = new Twin(
            $"frontend f\n  bind 127.0.0.1:PORT\n  http-request redirect location /x if {{ path /r }}\n  use_backend b "
                + $"if {{ path_beg /b }}\nbackend b\n"
            + $"  server s1 127.0.0.1:{silent.Port} maxconn 1\n", defaults: Logged + options);
        twin.Same(side =>
        {
            var log = side == twin.Ours ? twin.OurLog : twin.HaproxyLog;
            using var first = side.Open();
            string name = $"{first.LocalEndPoint} ";
            first.Send(Encoding.ASCII.GetBytes(how switch
            {
                "refused" => Get("/"),
                "redirected" => "POST /r HTTP/1.1\r\nhost: h\r\ncontent-length: 5\r\n\r\nhello",
                _ => Get("/b"),
            }));
            if (how is "refused" or "redirected")
            {
                return Shape(log.WaitFor(name));
            }

            Assert.True(SpinWait.SpinUntil(() => side.Cli("show stat").Contains("\nb,s1,0,0,1,"), 30_000));
            if (how == "queued")
            {
                using var second = side.Open();
                name = $"{second.LocalEndPoint} ";
                second.Send(Encoding.ASCII.GetBytes(Get("/b2")));
                Assert.True(SpinWait.SpinUntil(() => side.Cli("show stat").Contains("\nb,BACKEND,1,"), 30_000));
                second.Shutdown(SocketShutdown.Send);
            }
            else
            {
                first.Shutdown(SocketShutdown.Send);
            }

            return Shape(log.WaitFor(name));
        });
    }

    [Fact]
    [Long(Tier.Compare)]
    public void Reject_OfAConnection_ResetsIt() => Reject(alone: false);

    [Fact]
    public void Reject_OfAConnectionWithoutHaproxy_ResetsIt() => Reject(alone: true);

    private static void Reject(bool alone)
    {
        using var twin = new Twin(
            "frontend f\n  bind 127.0.0.1:PORT\n  bind 127.0.0.1:PORT2\n  tcp-request connection reject if { dst_port "
                + "PORT2 }\n", alone: alone);
        Assert.Equal("(reset)", twin.Same(side =>
        {
            try
            {
                using var s = side.Open(port: side.Ports[1]);
                return Harness.ReadToEnd(s);
            }
            catch (SocketException)
            {
                return "(reset)";
            }
        }));
    }

    /// <summary>
    /// Who had its request tried again in vain is told so, on a kept connection too.
    /// </summary>
    [Fact]
    public void Retries_UsedUpOnAKeptConnection_AreAnswered()
    {
        using var backend = new Backend(s =>
        {
            while (Harness.ReadUntil(s, "\r\n\r\n").StartsWith("GET /good", StringComparison.Ordinal))
            {
                s.Send("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok"u8);
            }
        });
        using var twin = new Twin(
            $"listen f\n  bind 127.0.0.1:PORT\n  retry-on empty-response\n  retries 1\n  server s1 "
                + $"127.0.0.1:{backend.Port}\n",
            defaults: Logged, alone: true);
        using var s = twin.Ours.Open();
        Assert.Equal("ok", Side.Ask(s, Get("/good")).Body);
        Assert.StartsWith("HTTP/1.1 502 ", Side.Ask(s, Get("/bad")).Head);
        Assert.Contains(" 502 ", twin.OurLog.WaitFor("GET /bad"));
    }

    /// <summary>From the backend's name to the end of the flags, times made equal.</summary>
    private static string Shape(string line) =>
        Times().Replace(line[line.IndexOf("] f ", StringComparison.Ordinal)..], "N");

    [GeneratedRegex("x-[^\r]*")]
    private static partial Regex Forwarded();

    [GeneratedRegex(@"(?<=[ /])\d+(?=/)|(?<=/)\d+(?= \S+ \d+ - -)")]
    private static partial Regex Times();
}
