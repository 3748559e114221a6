using Buoy.Control;

namespace Buoy.Features.Traffic;

/// <summary>
/// Detects a fault that hits only some clients of a port: the share of clients that get a response falls far below the
/// usual share. It only causes a warning. This class does no I/O.
/// </summary>
/// <param name="usual">The usual rates, as the previous active node measured them.</param>
internal sealed class ResponseShare(ClientRates usual)
{
    /// <summary>
    /// The usual rates are averaged over the last ten minutes. While the share is low, they adapt much more slowly.
    /// </summary>
    private const int RecentSeconds = 10, UsualSeconds = 600, SlowSeconds = 36_000;

    /// <summary>Fewer failed clients, or a shorter burst, may be just one browser or a server's restart.</summary>
    private const int MinClients = 10, MinSeconds = 4;

    /// <summary>
    /// The share is low if it is below this fraction of the usual one. One dead server of three is enough for that.
    /// </summary>
    private const double LowPart = 0.7;

    private readonly Queue<ClientRates> _recent = [];
    private ClientRates _usual = usual;

    /// <summary>The current drop, or null if the share is as usual.</summary>
    public SuccessRateDrop? Drop { get; private set; }

    /// <summary>The usual rates, to be handed to the next active node.</summary>
    public ClientRates Usual => Drop is null ? _recent.Aggregate(_usual, Learn) : _usual;

    /// <summary>Adds one second's counts. Called once a second.</summary>
    public void Poll(int connected, int answered, int failed)
    {
        // In HTTP mode, connections to servers are not counted, because all failures are known directly.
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

        // A client that is still waiting looks like a port check. So waiting clients count only as far as responses are
        // missing.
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
