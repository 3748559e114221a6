using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Balancer.Tests.Engine;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>The plan's servers: each does what the plan says of a request, and writes down what it got.</summary>
internal sealed partial class TrafficFarm : IDisposable
{
    private readonly Dictionary<int, Ask> _asks;
    private readonly Backend[] _servers;
    private ConcurrentDictionary<int, List<string>> _journal = [];

    public TrafficFarm(TrafficPlan plan)
    {
        _asks = plan.Visits.SelectMany(v => v.Asks).ToDictionary(a => a.Number);
        _servers = [.. Enumerable.Range(1, plan.Servers).Select(i => new Backend(s => Serve(s, i)))];
    }

    /// <summary>The configuration with the servers' addresses; a place nobody listens at for @0.</summary>
    public string Fill(string configuration)
    {
        configuration = configuration.Replace("@0", $"127.0.0.1:{Harness.FreePort()}");
        for (int i = 0; i < _servers.Length; i++)
        {
            configuration = configuration.Replace($"@{i + 1}", $"127.0.0.1:{_servers[i].Port}");
        }

        return configuration;
    }

    /// <summary>Forgets what was, before the other side plays.</summary>
    public void Reset() => _journal = [];

    /// <summary>What servers saw of a request so far.</summary>
    public string Seen(int number)
    {
        var lines = Lines(number);
        lock (lines)
        {
            return string.Concat(lines);
        }
    }

    public void Dispose() => Array.ForEach(_servers, s => s.Dispose());

    private List<string> Lines(int number) => _journal.GetOrAdd(number, _ => []);

    private void Serve(Socket socket, int server)
    {
        socket.ReceiveTimeout = 30_000;
        using var wire = new Wire(socket);
        for (bool kept = false; wire.ReadHead() is { } head; kept = true)
        {
            var match = Number().Match(head);
            if (!match.Success || !_asks.TryGetValue(int.Parse(match.Groups[1].ValueSpan), out var ask))
            {
                return;
            }

            var lines = Lines(ask.Number);
            int times;
            lock (lines)
            {
                times = lines.Count;
                lines.Add($"s{server}{(kept ? " again" : "")}\n{head}");
            }

            if (new Message(head, "", false).Has("expect", "100-continue"))
            {
                socket.Send("HTTP/1.1 100 Continue\r\n\r\n"u8);
            }

            string body = wire.ReadBody(head, none: false, response: false, out _);
            lock (lines)
            {
                lines[times] += body + "\n";
            }

            if (!Do(socket, ask, times))
            {
                return;
            }
        }
    }

    /// <summary>False when the connection is to end.</summary>
    private static bool Do(Socket socket, Ask ask, int times)
    {
        var answer = ask.Answer;
        switch (answer.Deed)
        {
            case Deed.Silence:
            case Deed.SecondTime when times == 0:
                return false;
            case Deed.Junk:
                socket.Send("what is this?\r\n\r\n"u8);
                return false;
            case Deed.Interim:
                socket.Send("HTTP/1.1 103 Early Hints\r\nLink: </x>\r\n\r\n"u8);
                break;
        }

        var body = Wire.Fill(ask.Number, answer.Size);
        string framing = answer.Framing switch
        {
            Framing.Length => $"Content-Length: {answer.Size}\r\n",
            Framing.Chunks => "Transfer-Encoding: chunked\r\n",
            _ => "",
        };
        var all = new MemoryStream();
        all.Write(Encoding.ASCII.GetBytes(
            $"{answer.StatusLine}\r\n{string.Concat(answer.Fields.Select(f => f + "\r\n"))}{framing}\r\n"));
        if (ask.Method != "HEAD" && answer.Framing != Framing.None)
        {
            var framed = Wire.Frame(answer.Framing, body, answer.Trailers);
            bool half = answer.Deed == Deed.Half && framed.Length > 1;
            all.Write(framed, 0, half ? framed.Length / 2 : framed.Length);
            if (half)
            {
                socket.Send(all.ToArray());
                return false;
            }
        }

        socket.Send(all.ToArray());
        return !answer.Closes;
    }

    [GeneratedRegex(@"n=(\d+)\.")]
    private static partial Regex Number();
}
