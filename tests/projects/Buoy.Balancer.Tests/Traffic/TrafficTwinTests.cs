using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Balancer.Tests.Balance;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>
/// Generated traffic through generated configurations, the original beside ours: the same server for each request, the
/// same heads and bodies at server and client, the same connections kept and closed, the same fields in the log.
/// <c>BUOY_TRAFFIC=SEED</c> runs one seed, and <c>BUOY_TRAFFIC=FROM-TO</c> many.
/// </summary>
[Long(Tier.Compare)]
public sealed partial class TrafficTwinTests
{
    /// <summary>Seeds of every test run.</summary>
    private const int Seeds = 5;

    [Fact]
    public void GeneratedTraffic_IsTreatedAsByTheOriginal()
    {
        string[] range = (Environment.GetEnvironmentVariable("BUOY_TRAFFIC") ?? $"1-{Seeds}").Split('-');
        int from = int.Parse(range[0]);
        _ = NewestOriginal.Require();
        Assert.All(Enumerable.Range(from, int.Parse(range[^1]) - from + 1), Compare);
    }

    private static void Compare(int seed)
    {
        var plan = new TrafficPlan(seed);
        using var farm = new TrafficFarm(plan);

        // HAProxy's leastconn takes idle servers in another order in each run.
        string text = plan.Configuration.Replace("balance leastconn", "balance static-rr");
        using var twin = new Twin(farm.Fill(text), shards: 1 + (seed % 2));
        var theirs = Play(twin.Haproxy, twin.HaproxyLog, plan, farm);
        farm.Reset();
        var ours = Play(twin.Ours, twin.OurLog, plan, farm);
        TestContext.Current.TestOutputHelper?.WriteLine($"seed {seed}:\n{text}");
        KnownDifferences.Require(theirs, ours, $"seed {seed}");
    }

    /// <summary>What each request came to: sent, seen by servers, answered, logged.</summary>
    private static List<string> Play(Side side, Control.LogListener log, TrafficPlan plan, TrafficFarm farm)
    {
        var all = new List<string>();
        foreach (var visit in plan.Visits)
        {
            Wire? wire = null;
            if (visit.Pipelined)
            {
                wire = Open(side);
                wire.Socket.Send([.. visit.Asks.SelectMany(a => Head(a).Concat(Body(a)))]);
            }

            foreach (var ask in visit.Asks)
            {
                var told = new StringBuilder(
                    $"{ask.Method} {ask.Target} {ask.Version} {ask.Framing} {ask.Size} {ask.Leave}"
                    + $" -> {ask.Answer.Deed} {ask.Answer.StatusLine} {ask.Answer.Framing} {ask.Answer.Size}\n");
                if (wire is null)
                {
                    wire = Open(side);
                    told.Append("(new connection)\n");
                }

                bool open = Converse(wire, ask, visit.Pipelined, told);

                // A kept connection that ends without an answer is no request to the log.
                log.Patience = told.ToString().Contains("(closed)", StringComparison.Ordinal) ? 500 : 5000;
                string seen = farm.Seen(ask.Number);
                told.Append(plan.Configuration.Contains("reuse safe") ? seen.Replace(" again\n", "\n") : seen)
                    .Append(Fields(log, ask)).Append('\n');
                all.Add(told.ToString());
                if (!open)
                {
                    wire.Dispose();
                    wire = null;
                    if (visit.Pipelined)
                    {
                        break;
                    }
                }
            }

            wire?.Dispose();
        }

        return all;
    }

    private static Wire Open(Side side)
    {
        var s = side.Open();
        s.ReceiveTimeout = 4000;
        return new Wire(s);
    }

    private static byte[] Head(Ask ask)
    {
        string framing = ask.Framing switch
        {
            Framing.Length => $"Content-Length: {ask.Size}\r\n",
            Framing.Chunks => "Transfer-Encoding: chunked\r\n",
            _ => "",
        };
        return Encoding.ASCII.GetBytes(
            $"{ask.Method} {ask.Target} {ask.Version}\r\n{string.Concat(ask.Fields.Select(f => f + "\r\n"))}"
            + $"{framing}{(ask.Expects ? "Expect: 100-continue\r\n" : "")}\r\n");
    }

    private static byte[] Body(Ask ask) => Wire.Frame(ask.Framing, Wire.Fill(ask.Number, ask.Size), ask.Trailers);

    /// <summary>One request and all that comes back; false when the connection is over.</summary>
    private static bool Converse(Wire wire, Ask ask, bool sent, StringBuilder told)
    {
        try
        {
            if (!sent)
            {
                Send(wire, ask, told);
            }

            string? head;
            while ((head = wire.ReadHead())?.Split(' ') is [_, ['1', _, _, ..], ..])
            {
                told.Append(head);
            }

            if (head is null)
            {
                told.Append("(closed)\n");
                return false;
            }

            told.Append(head);
            var message = new Message(head, "", false);
            bool none = ask.Method == "HEAD" || message.StartLine.Split(' ') is [_, "204" or "304", ..];
            told.Append(wire.ReadBody(head, none, response: true, out bool ended)).Append('\n');
            bool closes = ended
                || (ask.Version == "HTTP/1.0" || message.StartLine.StartsWith("HTTP/1.0", StringComparison.Ordinal)
                ? !message.Has("connection", "keep-alive") : message.Has("connection", "close"));
            if (closes || ask.Leave == Leave.HalfCloses)
            {
                told.Append(wire.ReadEnd()).Append('\n');
                return false;
            }

            return true;
        }
        catch (SocketException e)
        {
            told.Append($"({e.SocketErrorCode})\n");
            return false;
        }
    }

    private static void Send(Wire wire, Ask ask, StringBuilder told)
    {
        var head = Head(ask);
        var body = Body(ask);
        int split = Math.Min(ask.SplitAt, head.Length);
        if (split > 0)
        {
            wire.Socket.Send(head, split, SocketFlags.None);
            Thread.Sleep(2); // so that it comes in two pieces; if not, the test is only a weaker one
        }

        if (ask.Expects)
        {
            wire.Socket.Send(head, split, head.Length - split, SocketFlags.None);
            told.Append(wire.ReadHead());
            wire.Socket.Send(body);
        }
        else
        {
            wire.Socket.Send([.. head.AsSpan(split), .. body]);
        }

        if (ask.Leave == Leave.HalfCloses)
        {
            wire.Socket.Shutdown(SocketShutdown.Send);
        }
    }

    /// <summary>The log line's fields; of times only whether they were reached.</summary>
    private static string Fields(Control.LogListener log, Ask ask)
    {
        string line;
        try
        {
            line = log.WaitFor(Ask.Mark(ask.Number));
        }
        catch (InvalidOperationException)
        {
            return "(no log line)";
        }

        line = line[(line.IndexOf("]: ", StringComparison.Ordinal) + 3)..].TrimEnd();
        int times = line.LastIndexOf(' ');
        return line[..times] + Time().Replace(line[times..], "+");
    }

    [GeneratedRegex(@"(?<!-)\d+")]
    private static partial Regex Time();
}
