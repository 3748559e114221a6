namespace Buoy.Membership.Totem;

/// <summary>
/// When the representative of one ring keeps the token, and when a member must request it (design/ring.md, "The
/// token"). A member requests it whenever it cannot tell that the token will come by itself.
/// </summary>
internal sealed class TokenHoldPolicy
{
    private const int FirstRepeatMs = 10;
    private ulong _seq;
    private bool _isComing, _isWanted;
    private int _repeatMs = FirstRepeatMs;

    /// <summary>The token rests once all have all. Members of 0.2.0 would not request it that soon.</summary>
    public bool IsEarly { get; set; }

    /// <summary>Rotations without a new message.</summary>
    public int IdleRounds { get; private set; }

    /// <summary>This node has sent what it may in a visit of the token.</summary>
    public void OnVisit(TokenMessage received, TokenMessage forward)
    {
        IdleRounds = forward.Seq == _seq ? IdleRounds + 1 : 0;
        _seq = forward.Seq;
        _repeatMs = FirstRepeatMs;
        _isComing = forward.Seq != received.Seq;
    }

    /// <summary>For the representative, once in each visit.</summary>
    /// <param name="isSettled">All members have and can deliver all messages, and none has more.</param>
    /// <param name="rounds">Idle rotations after which it rests in any case.</param>
    public bool Rests(bool isSettled, int rounds)
    {
        bool rests = IdleRounds > rounds || (IsEarly && isSettled && !_isWanted);
        _isWanted = false;
        _isComing = _isComing || rests;
        return rests;
    }

    /// <summary>A member requests the token. The request may have overtaken it.</summary>
    public void OnRequest(bool isHeld)
    {
        IdleRounds = 0;
        _isWanted = !isHeld;
    }

    /// <summary>A message waits here. True: the token is to be requested.</summary>
    public bool Requests(bool isRepresentative, int rounds)
    {
        if (_isComing || (IsEarly ? isRepresentative : IdleRounds < rounds))
        {
            return false;
        }

        _isComing = true;
        IdleRounds = 0;
        return true;
    }

    /// <summary>Ms until a request is repeated: a lost one would cost the whole hold time.</summary>
    public int NextRepeat(int max) => _repeatMs = Math.Min(_repeatMs * 2, Math.Max(max, FirstRepeatMs));
}
