using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Http;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>add-header and set-header.</summary>
internal sealed unsafe class HeaderAction(string name, IFormatString format, bool replace) : RuleAction
{
    private readonly SampleArgument _name = new(ArgumentType.Text, name.ToLowerInvariant());
    private readonly KnownField _known = HeaderNames.Known(name.ToLowerInvariant());

    /// <summary>In lower case.</summary>
    public ReadOnlySpan<byte> Name => _name.Bytes;

    public override RuleResult Run(RuleRun run)
    {
        byte* value = run.Format(format, out int length);
        if (value == null)
        {
            return run.Failed();
        }

        var m = run.Message;
        if (replace)
        {
            for (int i = m.Find(_name.Bytes); i >= 0; i = m.Find(_name.Bytes, i))
            {
                m.RemoveAt(i);
            }
        }

        int size = m.HeadSize() + _name.Length + length + ": \r\n".Length;
        if (size + Math.Max(HeaderRewriter.Reserve, HeldBody(run, m)) <= run.Scope.BufferSize
            && m.Add(_name.Data, _name.Length, value, length, _known)
            && (_known != KnownField.Host || HeaderNames.FollowHost(run, new ReadOnlySpan<byte>(value, length))))
        {
            return RuleResult.Continue;
        }

        return run.Failed();
    }

    /// <summary>
    /// Returns the buffer space taken by a body that was waited for. A body that merely arrived early does not count,
    /// because a request must not fail depending on how it was split into packets.
    /// </summary>
    private static int HeldBody(RuleRun run, HttpMessage m)
    {
        var scope = run.Scope;
        bool Buffers(int proxy) =>
            !scope.IsResponse && proxy >= 0 && scope.Config?.Proxies[proxy].BufferRequest == true;
        if (m.BodyLength > 0 && scope.Settings is { } settings
            && (m.BodyAwaited || Buffers(scope.Frontend) || Buffers(scope.Backend)))
        {
            return Math.Min(m.BodyLength, settings.BufferSize - settings.RewriteRoom - m.ReceivedLength);
        }

        return 0;
    }
}

/// <summary>del-header, with a matching method of names.</summary>
internal sealed class DeleteHeaderAction(string name, MatchMethod method, ByteRegex? regex) : RuleAction
{
    private readonly byte[] _name = ByteText.Bytes(name.ToLowerInvariant());

    public override RuleResult Run(RuleRun run)
    {
        var m = run.Message;
        for (int i = 0; i < m.Count;)
        {
            if (Matches(m.Lines[i].NameBytes))
            {
                m.RemoveAt(i);
            }
            else
            {
                i++;
            }
        }

        return RuleResult.Continue;
    }

    private bool Matches(ReadOnlySpan<byte> name) => method switch
    {
        MatchMethod.Beg => name.StartsWith(_name),
        MatchMethod.End => name.EndsWith(_name),
        MatchMethod.Sub => name.IndexOf(_name) >= 0,
        MatchMethod.Reg => regex!.IsMatch(name),
        _ => name.SequenceEqual(_name),
    };
}

/// <summary>replace-header (whole lines) and replace-value (each comma-separated value).</summary>
internal sealed unsafe class ReplaceHeaderAction(string name, ByteRegex regex, IFormatString format, bool values)
    : RuleAction
{
    private readonly byte[] _name = ByteText.Bytes(name.ToLowerInvariant());

    public override RuleResult Run(RuleRun run)
    {
        var m = run.Message;
        for (int i = m.Find(_name); i >= 0; i = m.Find(_name, i + 1))
        {
            ref var line = ref m.Lines[i];
            byte* p = values ? Values(run, line, out int length) : Whole(run, line.ValueBytes, out length);
            if (length == -1 || length > run.Scope.BufferSize)
            {
                return run.Failed();
            }

            if (p != null)
            {
                line.Value = p;
                line.ValueLength = length;
                if (line.Known == KnownField.Host && !HeaderNames.FollowHost(run, line.ValueBytes))
                {
                    return run.Failed();
                }
            }
        }

        return RuleResult.Continue;
    }

    private byte* Whole(RuleRun run, ReadOnlySpan<byte> value, out int length)
    {
        Span<ByteGroup> groups = stackalloc ByteGroup[ByteRegex.MaxGroups];
        length = 0;
        int count = regex.Match(value, 0, groups);
        if (count == 0)
        {
            return null;
        }

        return Replacement.Make(run, format, value, groups[..count], out length);
    }

    private byte* Values(RuleRun run, in HeaderLine line, out int length)
    {
        length = 0;
        var draft = new ScratchText(run.Scope);
        Span<ByteGroup> groups = stackalloc ByteGroup[ByteRegex.MaxGroups];
        var value = line.ValueBytes;
        int at = 0;
        bool changed = false;
        while (true)
        {
            int end = HeaderValues.End(value, at);
            var item = value[at..end];
            var bare = HttpHead.Trim(item);
            int count = bare.IsEmpty ? 0 : regex.Match(bare, 0, groups);
            int lead = item.IndexOf(bare);
            var replaced = bare;
            if (count > 0)
            {
                byte* p = Replacement.Make(run, format, bare, groups[..count], out int n);
                if (p == null)
                {
                    length = -1;
                    return null;
                }

                replaced = new ReadOnlySpan<byte>(p, n);
                changed = true;

                // HAProxy also drops the blanks before a value that it replaces.
                item = item[lead..];
                lead = 0;
            }

            var into = draft.Space[length..];
            if (into.Length < item.Length - bare.Length + replaced.Length + 1)
            {
                length = -1;
                return null;
            }

            item[..lead].CopyTo(into);
            replaced.CopyTo(into[lead..]);
            item[(lead + bare.Length)..].CopyTo(into[(lead + replaced.Length)..]);
            length += item.Length - bare.Length + replaced.Length;
            if (end >= value.Length)
            {
                break;
            }

            draft.Space[length++] = (byte)',';
            at = end + 1;
        }

        byte* made = draft.Keep(changed ? length : 0);
        return changed ? made : null;
    }
}

/// <summary>A format whose text holds references to the groups of a match.</summary>
internal static unsafe class Replacement
{
    /// <summary>
    /// Builds the replacement text. Returns null and a length of -1 if it is invalid or does not fit.
    /// </summary>
    public static byte* Make(
        RuleRun run, IFormatString format, ReadOnlySpan<byte> subject, ReadOnlySpan<ByteGroup> groups, out int length)
    {
        var draft = new ScratchText(run.Scope);
        var template = run.FormatOnce(format);
        bool isValid = Substitution.IsValid(template);
        length = isValid ? Substitution.Write(template, subject, groups, draft.Space) : 0;
        byte* text = draft.Keep(length);
        if (!isValid || text == null)
        {
            length = -1;
        }

        return length < 0 ? null : text;
    }
}

/// <summary>The headers that have a special meaning for the proxy.</summary>
internal static unsafe class HeaderNames
{
    /// <summary>
    /// Updates an absolute request URI to match a changed Host header. Returns false if memory is exhausted.
    /// </summary>
    public static bool FollowHost(RuleRun run, ReadOnlySpan<byte> host)
    {
        var m = run.Message;
        var uri = m.UriBytes;
        var parts = new TargetParts(run.Scope.IsResponse ? default : uri);
        if (!parts.IsAbsolute)
        {
            return true;
        }

        var before = uri[..parts.AuthorityAt];
        var after = parts.PathAndQuery;
        int length = before.Length + host.Length + after.Length;
        byte* made = run.Scope.Temporary.Take(length);
        if (made == null)
        {
            return false;
        }

        var into = new Span<byte>(made, length);
        before.CopyTo(into);
        host.CopyTo(into[before.Length..]);
        after.CopyTo(into[(before.Length + host.Length)..]);
        m.SetUri(made, length);
        return true;
    }

    public static KnownField Known(string lower) => lower switch
    {
        "host" => KnownField.Host,
        "upgrade" => KnownField.Upgrade,
        "connection" => KnownField.Connection,
        "content-length" => KnownField.ContentLength,
        "transfer-encoding" => KnownField.TransferEncoding,
        _ => KnownField.Other,
    };
}
