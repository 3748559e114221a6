using Buoy.Control;

namespace Buoy.Cluster.Traffic;

/// <summary>
/// Notices a fault that hits only some clients of a port: the share of them that gets a response falls far below the
/// usual one. It only causes a warning. Pure.
/// </summary>
/// <param name="usual">What the previous active node knew.</param>
internal sealed class ResponseShare(ClientRates usual)
{
    /// <summary>The usual rates follow the last ten minutes. While the share is low, they follow slowly.</summary>
    private const int RecentSeconds = 10, UsualSeconds = 600, SlowSeconds = 36_000;

    /// <summary>Fewer clients, or a shorter burst, can be one browser or a server's restart.</summary>
    private const int MinClients = 10, MinSeconds = 4;

    /// <summary>One dead server of three is below this.</summary>
    private const double LowPart = 0.7;

    private readonly Queue<ClientRates> _recent = [];
    private ClientRates _usual = usual;

    /// <summary>Null: the share is as usual.</summary>
    public SuccessRateDrop? Drop { get; private set; }

    /// <summary>For the next active node.</summary>
    public ClientRates Usual => Drop is null ? _recent.Aggregate(_usual, Learn) : _usual;

    /// <summary>Once a second.</summary>
    public void Poll(int connected, int answered, int failed)
    {
        // HTTP counts no connections to servers. Its failures are all known.
        _recent.Enqueue(new(1, answered, failed, Math.Max(0, connected - answered)));
        if (_recent.Count > RecentSeconds)
        {
            _usual = Learn(_usual, _recent.Dequeue());
        }

        Drop = Judge();
    }

    private SuccessRateDrop? Judge()
    {
        double answered = _recent.Sum(static s => s.Answered), seconds = _recent.Count;

        // A client that still waits looks like a port check. It counts only in the place of a missing response.
        double waiting = Math.Min(_recent.Sum(static s => s.Waiting) - (_usual.Waiting * seconds),
            (_usual.Answered * seconds) - answered);
        double lost = Math.Max(_recent.Sum(static s => s.Failed), waiting);
        bool isKnown = _usual.Answered * _usual.Seconds >= MinClients;
        bool lasts = _recent.Count(s => s.Failed > 0 || s.Waiting > _usual.Waiting) >= MinSeconds;

        // At night the same scanners are a larger share of the clients.
        bool hasGrown = lost >= Math.Max(MinClients, 2 * _usual.Failed * seconds);
        double now = answered / (answered + lost), before = _usual.Answered / (_usual.Answered + _usual.Failed);
        if (isKnown && lasts && hasGrown && now < LowPart * before)
        {
            return new((int)Math.Round(100 * now), (int)Math.Round(100 * before));
        }

        return null;
    }

    private ClientRates Learn(ClientRates old, ClientRates second)
    {
        int seconds = Math.Min(old.Seconds + 1, UsualSeconds), weight = Drop is null ? seconds : SlowSeconds;
        return new(seconds, Mean(old.Answered, second.Answered), Mean(old.Failed, second.Failed),
            Mean(old.Waiting, second.Waiting));

        float Mean(float mean, float value) => mean + ((value - mean) / weight);
    }
}
