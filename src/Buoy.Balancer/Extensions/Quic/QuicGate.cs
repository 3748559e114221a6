using System.Runtime.CompilerServices;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>A received datagram, with the packet type and the connection ID from its header.</summary>
internal readonly ref struct IncomingDatagram(
    QuicListener listener, DatagramPath path, ReadOnlySpan<byte> bytes, PacketKind kind, ConnectionId id)
{
    public readonly QuicListener Listener = listener;
    public readonly DatagramPath Path = path;
    public readonly ReadOnlySpan<byte> Bytes = bytes;
    public readonly PacketKind Kind = kind;
    public readonly ConnectionId Id = id;
}

/// <summary>
/// Handles datagrams that belong to no connection. Their source address may be spoofed, so this class limits the work
/// and traffic that they can cause.
/// </summary>
internal sealed unsafe class QuicGate(QuicService service, QuicShard shard) : IDisposable
{
    /// <summary>
    /// The rate limit for stateless resets, refusals and Version Negotiation packets. After a crash every client needs
    /// a reset.
    /// </summary>
    private const int RepliesPerSecond = 20_000;

    /// <summary>
    /// The maximum number of handshakes above the Retry threshold. Their clients have validated addresses.
    /// </summary>
    private const int MaxProved = 1000;

    private readonly PerSecondCounter _replies = new();
    private RuleRun? _rules;

    /// <summary>Frontends that take no new connections.</summary>
    public HashSet<int> Paused { get; } = [];

    public bool IsStopped { get; set; }

    private static long WallTime => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>
    /// Handles a datagram whose connection ID belongs to no running process. The caller must make sure of that, or a
    /// stateless reset would close a healthy connection.
    /// </summary>
    public void Take(in IncomingDatagram arrival, bool isLastHop)
    {
        Ngtcp2.Header header;
        fixed (byte* p = arrival.Bytes)
        {
            switch (arrival.Kind)
            {
                case PacketKind.Initial when Ngtcp2.ngtcp2_accept(&header, p, arrival.Bytes.Length) == 0:
                    TakeInitial(arrival, &header, isLastHop);
                    break;
                case PacketKind.OtherVersion when MayReply():
                    Reply(arrival, StatelessPackets.VersionNegotiation(arrival.Bytes), QuicCount.VersionNegotiations);
                    break;
                case PacketKind.Short when MayReply():
                    byte[] reset = StatelessPackets.Reset(arrival.Bytes.Length);
                    service.Tokens.WriteResetToken(arrival.Path.Local, arrival.Id, reset.AsSpan(^QuicTokens.Length));
                    Reply(arrival, reset, QuicCount.Resets);
                    break;
                default:
                    shard.Count(QuicCount.Dropped);
                    break;
            }
        }
    }

    private void TakeInitial(in IncomingDatagram arrival, Ngtcp2.Header* header, bool isLastHop)
    {
        var bind = arrival.Listener.Bind;
        var client = ConnectionId.Of(&header->Source);
        bool isClosed = IsStopped || Paused.Contains(bind.Proxy);
        if (isClosed && !isLastHop && service.Siblings.ForwardToYoungest(arrival.Path, arrival.Bytes))
        {
            shard.Count(QuicCount.Forwarded);
            return;
        }

        var token = new ReadOnlySpan<byte>(header->Token, (int)header->TokenLength);
        bool hasRetryToken = QuicTokens.IsOfRetry(token);
        var original = hasRetryToken ? service.Tokens.Verify(token, arrival.Path, arrival.Id, WallTime) : null;
        long overThreshold = (long)Volatile.Read(ref service.HalfOpen) - service.Settings.RetryThreshold;
        QuicInitialAction action;
        if (isClosed)
        {
            action = isLastHop ? QuicInitialAction.Drop : QuicInitialAction.Reject;
        }
        else
        {
            action = Judge(arrival);
        }

        switch (action)
        {
            case QuicInitialAction.Reject:
                Refuse(arrival, client, StatelessPackets.ConnectionRefused, QuicCount.Refused);
                break;

            // At a connection limit the packet is dropped. The client retransmits it, as it would with a full TCP
            // backlog.
            case QuicInitialAction.Drop:
            case var _ when !shard.Host.HasCapacity(bind):
                shard.Count(QuicCount.Dropped);
                break;
            case var _ when overThreshold >= MaxProved:
                var state = shard.Host.Shard.Plane.State;
                state.Guards.Report(Guard.QuicHandshakes, state.Config.Proxies[bind.Proxy].Name);
                shard.Count(QuicCount.Dropped);
                break;
            case var _ when hasRetryToken && original is null:
                Refuse(arrival, client, StatelessPackets.InvalidToken, QuicCount.InvalidTokens);
                break;
            case var _ when !hasRetryToken
                && (action == QuicInitialAction.Retry || bind.Quic!.ForcesRetry || overThreshold >= 0):
                Retry(arrival, client);
                break;
            default:
                // ngtcp2 buffers the second half of a ClientHello only for a validated address, and otherwise asks for
                // a Retry.
                if (shard.Accept(arrival, header, original) == Ngtcp2.NeedsRetry)
                {
                    Retry(arrival, client);
                }

                break;
        }
    }

    private QuicInitialAction Judge(in IncomingDatagram arrival)
    {
        var bind = arrival.Listener.Bind;
        foreach (var rule in service.RulesOf(bind))
        {
            bool? holds = rule.Condition is null ? true : Holds(rule.Condition, arrival);
            if (holds is null)
            {
                shard.Count(bind, Counter.InternalErrors);
                return QuicInitialAction.Reject;
            }

            if (holds.Value)
            {
                if (rule.Action is QuicInitialAction.Drop or QuicInitialAction.Reject)
                {
                    shard.Count(bind, Counter.DeniedConnections);
                }

                return rule.Action!.Value;
            }
        }

        return QuicInitialAction.Accept;
    }

    /// <summary>Returns null if the condition could not be evaluated.</summary>
    private bool? Holds(Condition condition, in IncomingDatagram arrival)
    {
        var context = shard.Host.Shard;
        var scope = (_rules ??= new RuleRun()).Scope;
        scope.Temporary.Reset();
        scope.Config = context.Config;
        scope.State = context.Plane.State;
        scope.Shard = context.Id;
        scope.ProcessVariables = context.Plane.ProcessVariables;
        scope.Now = context.Now;
        scope.Final = true;
        scope.CurrentProxy = arrival.Listener.Bind.Proxy;
        scope.Frontend = arrival.Listener.Bind.Proxy;
        scope.Bind = arrival.Listener.Bind.Index;
        var source = Unsafe.BitCast<DatagramAddress, SocketAddressBytes>(arrival.Path.Remote);
        scope.ConnectionSource = source;
        scope.Source = source;
        scope.Destination = Unsafe.BitCast<DatagramAddress, SocketAddressBytes>(arrival.Path.Local);
        var verdict = condition.Evaluate(scope);
        return scope.Failure is null ? verdict == AclResult.True : null;
    }

    /// <summary>
    /// Sends a Retry packet. These are not rate-limited, because during a flood they are the only way for a real client
    /// to connect.
    /// </summary>
    private void Retry(in IncomingDatagram arrival, ConnectionId client)
    {
        var next = shard.NewId();
        byte[] token = service.Tokens.RetryToken(arrival.Path, arrival.Id, next, WallTime);
        Reply(arrival, StatelessPackets.Retry(client, arrival.Id, next, token), QuicCount.Retries);
    }

    private void Refuse(in IncomingDatagram arrival, ConnectionId client, byte error, QuicCount count)
    {
        if (MayReply())
        {
            Reply(arrival, StatelessPackets.Close(client, arrival.Id, error), count);
        }
        else
        {
            shard.Count(QuicCount.Dropped);
        }
    }

    private bool MayReply()
    {
        bool may = _replies.Remaining(shard.Host.Shard.Now, RepliesPerSecond) > 0;
        _replies.Count();
        return may;
    }

    private void Reply(in IncomingDatagram to, byte[] packet, QuicCount count)
    {
        shard.Count(count);
        shard.Send(to.Listener, to.Path, packet, packet.Length);
    }

    public void Dispose() => _rules?.Dispose();
}
