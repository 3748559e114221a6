namespace Buoy.Balancer.StickTables;

/// <summary>
/// Says which response statuses count as the client's fault (http_err_cnt, <c>http-err-codes</c>) and which as the
/// server's (http_fail_cnt, <c>http-fail-codes</c>).
/// </summary>
internal sealed class HttpErrorCodes
{
    private const int First = 100, Last = 599;
    private readonly StickEvents[] _events = new StickEvents[Last + 1];

    public HttpErrorCodes()
    {
        Set(400, 499, StickEvents.Error, true);
        Set(500, Last, StickEvents.Failure, true);
        _events[501] = _events[505] = StickEvents.None;
    }

    public StickEvents this[int status] => (uint)status <= Last ? _events[status] : StickEvents.None;

    /// <summary>
    /// Applies one argument, <c>[+-]FROM[-TO],…</c>. Without a sign it replaces all codes. Returns false if it is
    /// invalid.
    /// </summary>
    public bool Change(StickEvents kind, string word)
    {
        bool signed = word is ['+' or '-', ..];
        if (!signed)
        {
            Set(First, Last, kind, false);
        }

        foreach (string[] ends in word[(signed ? 1 : 0)..].Split(',').Select(static range => range.Split('-', 2)))
        {
            if (!int.TryParse(ends[0], out int from) || !int.TryParse(ends[^1], out int to)
                || from < First || to < from || to > Last)
            {
                return false;
            }

            Set(from, to, kind, word[0] != '-');
        }

        return true;
    }

    private void Set(int from, int to, StickEvents kind, bool on)
    {
        foreach (ref var events in _events.AsSpan(from..(to + 1)))
        {
            events = on ? events | kind : events & ~kind;
        }
    }
}
