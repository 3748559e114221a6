namespace Buoy.Membership.Totem;

/// <summary>
/// Decides when a ring's representative holds the token, and when a member must request it (design/ring.md, "The
/// token"). A member requests the token unless it knows that the token will arrive anyway.
/// </summary>
internal sealed class TokenHoldPolicy
{
    private const int FirstRepeatMs = 10;
    private ulong _seq;
    private bool _isComing, _isWanted;
    private int _repeatMs = FirstRepeatMs;

    /// <summary>
    /// If true, the token is held as soon as all members have all messages. It is set after each ring's state exchange,
    /// because only from then on do all members request a token that is held so early.
    /// </summary>
    public bool IsEarly { get; set; }

    /// <summary>Rotations without a new message.</summary>
    public int IdleRounds { get; private set; }

    /// <summary>Called after this node has sent its messages during a visit of the token.</summary>
    public void OnVisit(TokenMessage received, TokenMessage forward)
    {
        IdleRounds = forward.Seq == _seq ? IdleRounds + 1 : 0;
        _seq = forward.Seq;
        _repeatMs = FirstRepeatMs;
        _isComing = forward.Seq != received.Seq;
    }

    /// <summary>Returns true if the token should be held. The representative calls this once in each visit.</summary>
    /// <param name="isSettled">All members have and can deliver all messages, and none has more.</param>
    /// <param name="rounds">The number of idle rotations after which the token is held in any case.</param>
    public bool ShouldHold(bool isSettled, int rounds)
    {
        bool rests = IdleRounds > rounds || (IsEarly && isSettled && !_isWanted);
        _isWanted = false;
        _isComing = _isComing || rests;
        return rests;
    }

    /// <summary>Called when a member requests the token. The request may arrive before the token does.</summary>
    public void OnRequest(bool isHeld)
    {
        IdleRounds = 0;
        _isWanted = !isHeld;
    }

    /// <summary>Called when this node has a message to send. Returns true if it must request the token.</summary>
    public bool ShouldRequest(bool isRepresentative, int rounds)
    {
        if (_isComing || (IsEarly ? isRepresentative : IdleRounds < rounds))
        {
            return false;
        }

        _isComing = true;
        IdleRounds = 0;
        return true;
    }

    /// <summary>
    /// Returns the ms until a request is repeated. Without repeats, a lost request would cost the whole hold time.
    /// </summary>
    public int NextRepeat(int max) => _repeatMs = Math.Min(_repeatMs * 2, Math.Max(max, FirstRepeatMs));
}
