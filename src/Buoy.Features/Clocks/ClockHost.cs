using System.Buffers.Binary;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Features.Clocks.Agreement;
using Buoy.Linux;
using Buoy.Membership;

namespace Buoy.Features.Clocks;

/// <summary>
/// Compares the members' clocks through the ring, and keeps the <see cref="ClusterClock"/>. Each reading responds to a
/// request, because only the round trip tells a wrong clock from a message that has waited.
/// <code>
/// kind | type 1 | asking node 4 | its monotonic time 8 | the sender's clock 8 | how long that has been steady 8
/// </code>
/// </summary>
internal sealed class ClockHost : IDaemonPart, IDisposable
{
    private const string Part = "clocks";

    /// <summary>A request with news comes from a node whose clock has jumped, so the others ask again too.</summary>
    private const byte RequestByte = (byte)'?', NewsByte = (byte)'!', ResponseByte = (byte)'=';

    private const int MessageBytes = 30, TickMs = 1000, MaxRoundTripMs = 1000;

    /// <summary>Clocks drift apart slowly, and a jump is reported at once.</summary>
    private const int AskMs = 300_000;

    private readonly DaemonContext _daemon;
    private readonly ClusterClock _clock;
    private EventLoop.LoopTimer _timer;
    private long _askAt, _toldSteadySince;
    private bool _hasOthers;

    public ClockHost(DaemonContext daemon)
    {
        _daemon = daemon;
        _clock = new(Self, Read());
        _toldSteadySince = _clock.SteadySince;
        _timer = daemon.Loop.ScheduleAligned(TickMs, Tick);
    }

    /// <summary>The cluster's time has jumped by so many seconds.</summary>
    public event Action<long>? Jumped;

    /// <summary>Raised each second, after <see cref="Jumped"/>.</summary>
    public event Action<ClusterClock>? Ticked;

    public RingMessageKind? Kind => RingMessageKind.Clocks;

    public string FaultName => Part;

    /// <summary>The clock as it is now. Reading it can raise <see cref="Jumped"/>.</summary>
    public ClusterClock Current
    {
        get
        {
            if (_clock.Advance(Read()) is not 0 and long seconds)
            {
                Jumped?.Invoke(seconds);
            }

            return _clock;
        }
    }

    /// <summary>The cluster's time as of the last tick. Any thread may read it.</summary>
    public DateTimeOffset Time => DateTimeOffset.FromUnixTimeMilliseconds(_clock.BaseMs + Environment.TickCount64);

    private uint Self => _daemon.Engine.LocalNodeId;

    public MembershipReport Report(MembershipReport report)
    {
        var clock = Current;
        var wrong = clock.Deviations.Select(member =>
            new ClockDeviation(_daemon.NameOf(member.Node), member.AheadMs / 1000.0, _daemon.NameOf(clock.Reference)));
        return report with { Clocks = [.. wrong] };
    }

    public void OnView(ClusterView view)
    {
        view.Left.ToList().ForEach(_clock.OnLeft);
        _hasOthers = view.Members.Count > 1;
        Ask(RequestByte);
    }

    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (sender == Self || message.Length < MessageBytes)
        {
            return;
        }

        uint asker = BinaryPrimitives.ReadUInt32BigEndian(message[2..]);
        long askedAt = BinaryPrimitives.ReadInt64BigEndian(message[6..]);
        if (message[1] is RequestByte or NewsByte)
        {
            Send(ResponseByte, asker, askedAt);
            if (message[1] == NewsByte)
            {
                Ask(RequestByte);
            }
        }
        else if (message[1] == ResponseByte && asker == Self)
        {
            Take(sender, askedAt, BinaryPrimitives.ReadInt64BigEndian(message[14..]),
                BinaryPrimitives.ReadInt64BigEndian(message[22..]));
        }
    }

    public void Dispose() => _timer.Cancel();

    /// <summary>
    /// The balancers get the base of the cluster's time, so this is a clock that all processes share.
    /// </summary>
    private static ClockReading Read() => new(Environment.TickCount64, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    private void Take(uint sender, long askedAt, long wallMs, long steadyMs)
    {
        long roundTrip = Read().Ms - askedAt;
        if (roundTrip > MaxRoundTripMs)
        {
            _askAt = 0;
            return;
        }

        _clock.OnReading(sender, new(askedAt + (roundTrip / 2), wallMs), steadyMs);
    }

    private void Tick()
    {
        _timer = _daemon.Loop.ScheduleAligned(TickMs, Tick);
        _daemon.Loop.Contain(Part, () =>
        {
            var clock = Current;
            if (clock.SteadySince != _toldSteadySince)
            {
                _toldSteadySince = clock.SteadySince;
                Ask(NewsByte);
            }
            else if (Read().Ms >= _askAt)
            {
                Ask(RequestByte);
            }

            Ticked?.Invoke(clock);
        });
    }

    private void Ask(byte type)
    {
        long now = Read().Ms;
        _askAt = now + AskMs;
        if (_hasOthers)
        {
            Send(type, Self, now);
        }
    }

    private void Send(byte type, uint asker, long askedAt)
    {
        long steadySince = Current.SteadySince;
        var now = Read();
        byte[] message = new byte[MessageBytes];
        message[0] = (byte)RingMessageKind.Clocks;
        message[1] = type;
        BinaryPrimitives.WriteUInt32BigEndian(message.AsSpan(2), asker);
        BinaryPrimitives.WriteInt64BigEndian(message.AsSpan(6), askedAt);
        BinaryPrimitives.WriteInt64BigEndian(message.AsSpan(14), now.WallMs);
        BinaryPrimitives.WriteInt64BigEndian(message.AsSpan(22), now.Ms - steadySince);
        _daemon.Send(OptionalMessage.Wrap(message));
    }
}
