using Buoy.Balancer.Language;

namespace Buoy.Balancer.Health;

/// <content>Matches a reply against an expect rule.</content>
public sealed partial class CheckRun
{
    private CheckEffect MatchTcp(CheckExpect e, ReadOnlySpan<byte> bytes)
    {
        bool exact = e.Match is CheckMatch.String or CheckMatch.Binary && e.PatternText is null;
        int min = exact ? Math.Max(e.Pattern.Length, e.MinRecv) : e.MinRecv;
        bool more = !_closed && bytes.Length < script.BufferSize;
        if (more && (bytes.Length < min || bytes.Length == 0))
        {
            return new(CheckAction.Read);
        }

        if (Pattern(e, out var wrong) is not { } pattern)
        {
            return wrong;
        }

        bool match = e.Match switch
        {
            CheckMatch.String or CheckMatch.Binary => bytes.IndexOf(pattern) >= 0,
            CheckMatch.BinaryRegex => e.Regex!(ByteText.Bytes(Convert.ToHexString(bytes))),
            _ => e.Regex!(bytes),
        };
        if (!match && more && e.MinRecv == -1)
        {
            return new(CheckAction.Read);
        }

        if (e.CodeInReply)
        {
            _code = LeadingNumber(bytes);
        }

        if (match != e.Inverse)
        {
            return Pass(e);
        }

        string info = ExpectText(e.OnError) ?? (e.ErrorTextAt is { } at ? FirstLine(at) : "");
        if (info.Length == 0 && script.Flavor == CheckFlavor.TcpRules)
        {
            string what = e.Match switch
            {
                CheckMatch.String when e.PatternText is not null => "(log-format string)",
                CheckMatch.Binary when e.PatternText is not null => "(log-format binary)",
                CheckMatch.String => $"'{e.Text}'", CheckMatch.Regex => "(regex)", CheckMatch.Binary => "(binary)",
                _ => "(binary regex)",
            };
            string how = e.Inverse ? "matched unwanted content" : "did not match content";
            info = FormattableString.Invariant($"TCPCHK {how} {what} at step {Number}");
        }

        return Fail(e.ErrorStatus ?? CheckStatus.L7Response, Code(e), WithComment(info, e));
    }

    /// <summary>
    /// Returns the bytes that an expect rule searches for. If its log-format gives an empty or invalid pattern, returns
    /// null and fails the check with <paramref name="failed"/>.
    /// </summary>
    private byte[]? Pattern(CheckExpect e, out CheckEffect failed)
    {
        failed = default;
        if (e.PatternText is not { } text)
        {
            return e.Pattern;
        }

        byte[]? made = EvaluateBytes(text, e.Match == CheckMatch.Binary);
        if (made is { Length: > 0 })
        {
            return made;
        }

        string why = made is null
            ? HaproxyTexts.FormatNotHex
            : HaproxyTexts.FormatEmpty;
        failed = Fail(CheckStatus.L7Response, _code, WithComment(why, e));
        return null;
    }

    private CheckEffect MatchHttp(CheckExpect e)
    {
        _http ??= new HttpCheckReply(script.MaxHeaders, script.IsRelaxed);
        var outcome = _http.Read(_data.Memory, _closed, _data.Count >= script.BufferSize);
        if (outcome == HttpReadOutcome.More)
        {
            return new(CheckAction.Read);
        }

        if (outcome == HttpReadOutcome.Bad)
        {
            return Fail(CheckStatus.L7Response, 0, WithComment("", e));
        }

        _code = _http.Status;
        if (_code == 404 && script.DisableOn404 && !stopped)
        {
            return Done(new CheckReport(CheckStatus.L7OkConditional, _code, ""));
        }

        if (e.Match is CheckMatch.String or CheckMatch.Regex)
        {
            return MatchBody(e, _http);
        }

        bool match = e.Match switch
        {
            CheckMatch.Status => e.Codes.Any(c => _code >= c.From && _code <= c.To),
            CheckMatch.StatusRegex =>
                e.Regex!(ByteText.Bytes(_code.ToString(System.Globalization.CultureInfo.InvariantCulture))),
            _ => HasHeader(_http, e),
        };
        if (match != e.Inverse)
        {
            return Pass(e);
        }

        return Fail(e.ErrorStatus ?? CheckStatus.L7Status, Code(e),
            WithComment(ExpectText(e.OnError) ?? _http.Reason, e));
    }

    private bool HasHeader(HttpCheckReply reply, CheckExpect e)
    {
        UpdateSamples();
        return reply.HasHeader(e.Name!, e.Value, full: e.Match == CheckMatch.FullHeader, Samples);
    }

    private CheckEffect MatchBody(CheckExpect e, HttpCheckReply reply)
    {
        bool more = !reply.Complete;
        var body = reply.Body;
        if (body.Length == 0)
        {
            if (more)
            {
                return new(CheckAction.Read);
            }

            return Fail(e.ErrorStatus ?? CheckStatus.L7Response, Code(e),
                WithComment(ExpectText(e.OnError) ?? HaproxyTexts.NoResponseBody, e));
        }

        bool isFixedString = e.Match == CheckMatch.String && e.PatternText is null;
        int min = isFixedString && e.MinRecv > e.Pattern.Length ? e.Pattern.Length : e.MinRecv;
        if (more && body.Length < min)
        {
            return new(CheckAction.Read);
        }

        if (Pattern(e, out var wrong) is not { } pattern)
        {
            return wrong;
        }

        bool match = e.Match == CheckMatch.String ? body.IndexOf(pattern) >= 0
            : e.Regex!(body);
        if (!match && more && e.MinRecv == -1)
        {
            return new(CheckAction.Read);
        }

        string how = e.Inverse ? "HTTP check matched unwanted content" : HaproxyTexts.ContentMismatch;
        if (match != e.Inverse)
        {
            return Pass(e);
        }

        return Fail(e.ErrorStatus ?? CheckStatus.L7Response, Code(e), WithComment(ExpectText(e.OnError) ?? how, e));
    }
}
