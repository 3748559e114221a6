using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;
using Buoy.Linux;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Finds out, with one short connection each, which servers answer to the addresses that the cluster moves. A stream
/// that connects without that knowledge ends with its node, and many come just when it is missing: after a start, and
/// when a server is back. So they wait for the first trial after each change.
/// </summary>
/// <param name="loop">Where the trials run. Shards only read.</param>
/// <param name="nextPort">A port that this node may give away.</param>
internal sealed unsafe class SpliceTrials(
    BalancerState state, EventLoop loop, Func<IPAddress, IPEndPoint, int> nextPort)
{
    /// <summary>How long streams wait for a trial at most, ms. A firewall that drops it costs that once.</summary>
    private const int WaitMs = 50;

    private const int TrialMs = 1000, FirstPauseMs = 250, LongestPauseMs = 30_000;
    private readonly Verdict?[] _verdicts = new Verdict?[state.Servers.Count];
    private Func<int, IPAddress, IEnumerable<IPAddress>> _fronts = static (_, _) => [];

    /// <summary>What is known of a server since it, or the list of addresses, has changed.</summary>
    public sealed class Verdict(int generation, object source, IPAddress[] fronts, IPEndPoint? at)
    {
        /// <summary>The addresses to which it answers. Replaced whole.</summary>
        public volatile IPAddress[] Answers = [];
        public volatile bool IsPending;

        /// <summary>The trial's connection: the server's TCP options and MSS. Written before the answers.</summary>
        public TcpInfo Server;

        public long Since { get; } = MonotonicMs();

        public int Generation => generation;

        /// <summary>What has named the addresses.</summary>
        public object Source => source;

        public IPAddress[] Fronts => fronts;

        /// <summary>Null: its streams never leave.</summary>
        public IPEndPoint? At => at;

        public IEnumerable<IPAddress> Missing => fronts.Where(f => f.AddressFamily == at?.AddressFamily)
            .Except(Answers);

        /// <summary>The source for a client of an address that all nodes have; null: there is none.</summary>
        public IPAddress? ReturnAddress(IPAddress shared) =>
            Answers is [var first, ..] && first.AddressFamily == shared.AddressFamily ? first : null;
    }

    /// <summary>A server's address; null: it has none that is fixed.</summary>
    public static IPEndPoint? AddressOf(ServerSlot slot) =>
        slot is { Family: AF_INET or AF_INET6, MapPort: 0, AnyAddress: 0 }
            ? new IPEndPoint(
                new IPAddress(new ReadOnlySpan<byte>(slot.Address, slot.Family == AF_INET ? 4 : 16)), slot.Port)
            : null;

    /// <summary>On the loop.</summary>
    /// <param name="fronts">By backend and server's address: the floating IPs from which it may be connected.</param>
    public void Use(Func<int, IPAddress, IEnumerable<IPAddress>> fronts)
    {
        Volatile.Write(ref _fronts, fronts);
        for (int server = 0; server < Math.Min(_verdicts.Length, state.Config.Servers.Count); server++)
        {
            _ = Of(server);
        }
    }

    /// <summary>A trial is under way, and is worth waiting for.</summary>
    public bool IsPending(int server, long now) => Of(server) is { IsPending: true } v && now - v.Since < WaitMs;

    /// <summary>What is known of a server now.</summary>
    public Verdict Of(int server)
    {
        var old = Volatile.Read(ref _verdicts[server]);
        var fronts = Volatile.Read(ref _fronts);
        int generation = Volatile.Read(ref state.Servers[server].Generation);
        if (old?.Generation == generation && ReferenceEquals(old.Source, fronts))
        {
            return old;
        }

        var at = AddressOf(server);
        IPAddress[] tried = at is null || IPAddress.IsLoopback(at.Address) ? []
            : [.. fronts(state.Config.Servers[server].Proxy, at.Address)];
        return Renew(server, old, new Verdict(generation, fronts, tried, at));
    }

    private Verdict Renew(int server, Verdict? old, Verdict next)
    {
        next.Server = old?.Server ?? default;
        next.Answers = old is not null && Equals(old.At, next.At) ? [.. old.Answers.Intersect(next.Fronts)] : [];
        next.IsPending = next.Missing.Any();
        if (Interlocked.CompareExchange(ref _verdicts[server], next, old) == old && next.IsPending)
        {
            loop.Post(() => Try(server, next, FirstPauseMs));
        }

        return next;
    }

    private IPEndPoint? AddressOf(int index)
    {
        var server = state.Config.Servers[index];
        return state.Config.Proxies[server.Proxy] is { Mode: ProxyMode.Tcp, Source: null, Udp: null }
            && server is { Source: null, Namespace: null, Socks4: null, Tls.IsOn: false }
            ? AddressOf(state.Servers[index]) : null;
    }

    /// <param name="pause">Until the addresses without an answer are tried again, ms.</param>
    private void Try(int server, Verdict verdict, int pause)
    {
        IPAddress[] missing = Of(server) == verdict ? [.. verdict.Missing] : [];
        int open = missing.Length;
        foreach (var front in missing)
        {
            Connect(front, verdict.At!, answered =>
            {
                if (answered is { } info)
                {
                    verdict.Server = info;
                    verdict.Answers = [.. verdict.Answers.Union([front])];
                }

                verdict.IsPending &= --open > 0;
            });
        }

        if (missing.Length > 0)
        {
            _ = loop.Schedule(pause, () => Try(server, verdict, Math.Min(pause * 2, LongestPauseMs)));
        }
    }

    private void Connect(IPAddress front, IPEndPoint to, Action<TcpInfo?> done)
    {
        int port = nextPort(front, to);
        int fd = ControlSocket.ConnectTcp(to, null, new OwnAddress(front, port, port, null), out _);
        if (fd < 0)
        {
            done(null);
            return;
        }

        EventLoop.LoopTimer? patience = null;
        patience = loop.Schedule(TrialMs, () => End(false));
        loop.Add(fd, PollEvents.Writable, _ => End(ControlSocket.ConnectError(fd) == 0));

        void End(bool answered)
        {
            patience?.Cancel();
            loop.Remove(fd);
            TcpInfo? info = answered && TcpNumbers.Info(fd, out var read) ? read : null;
            _ = close(fd);
            done(info);
        }
    }
}
