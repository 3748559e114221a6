using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>The arguments of return, deny, tarpit and http-error.</summary>
internal static class ReplyParser
{
    public static RuleAction? Return(ActionReader r)
    {
        var p = new Parts { Status = 200, MinStatus = 200, MaxStatus = 599 };
        if (Read(r, p) && Build(r, p, always: true, out var reply))
        {
            return Late(r, p, new ReplyAction(tarpit: false, p.Status, reply, 'L'));
        }

        return null;
    }

    public static RuleAction? Deny(ActionReader r)
    {
        bool tarpit = r.Name == "tarpit";
        int denyStatus = r.Response ? 502 : 403;
        var p = new Parts { Status = tarpit ? 500 : denyStatus, MinStatus = 200, MaxStatus = 599 };
        if (r[0] == "deny_status")
        {
            r.At++;
            string text = r.Take();
            if (text.Length == 0)
            {
                return r.Fail("'deny_status' expects <status_code> as argument");
            }

            p.Status = r.Section.Context.Number(text);
            if (p.Status < p.MinStatus || p.Status > p.MaxStatus)
            {
                return r.Fail($"Unexpected status code '{p.Status}'");
            }
        }

        if (Read(r, p) && Build(r, p, always: false, out var reply))
        {
            return Late(r, p, new ReplyAction(tarpit, p.Status, reply, 'P'));
        }

        return null;
    }

    /// <summary>
    /// Parses the arguments of <c>http-error</c>. <paramref name="reply"/> is null if they ask for the default page or
    /// for a page of the http-errors section <paramref name="group"/>.
    /// </summary>
    public static bool Error(ActionReader r, out int status, out Reply? reply, out string? group)
    {
        var p = new Parts { Status = 0, MinStatus = 200, MaxStatus = 599 };
        reply = null;
        status = 0;
        group = null;
        if (!Read(r, p))
        {
            return false;
        }

        status = p.Status;
        group = p.Group;
        return Build(r, p, always: true, out reply);
    }

    private sealed class Parts
    {
        public int Status { get; set; }

        public required int MinStatus { get; init; }

        public required int MaxStatus { get; init; }

        public string? ContentType { get; set; }

        public List<(SampleArgument, IFormatString)> Headers { get; } = [];

        public SampleArgument? Body { get; set; }

        public IFormatString? Format { get; set; }

        public Reply? File { get; set; }

        public bool DefaultPage { get; set; }

        public string? Group { get; set; }

        public bool Any { get; set; }
    }

    private static bool Read(ActionReader r, Parts p)
    {
        while (!r.Ended)
        {
            string word = r.Take();
            switch (word)
            {
                case "status" when r[0].Length == 0:
                    return Wrong(r, "'status' expects <status_code> as argument");
                case "status":
                    p.Status = r.Section.Context.Number(r.Take());
                    p.Any = true;
                    if (p.Status < p.MinStatus || p.Status > p.MaxStatus)
                    {
                        return Wrong(r, $"Unexpected status code '{p.Status}'");
                    }

                    break;
                case "content-type" when r[0].Length == 0:
                    return Wrong(r, "'content-type' expects <ctype> as argument");
                case "content-type":
                    p.ContentType = r.Take();
                    p.Any = true;
                    break;
                case "hdr" when r[0].Length == 0 || r[1].Length == 0:
                    return Wrong(r, "'hdr' expects the name of a header, and then its value");
                case "hdr":
                    var name = new SampleArgument(ArgumentType.Text, r.Take().ToLowerInvariant());
                    if (r.Format(r.Take()) is not { } value)
                    {
                        return false;
                    }

                    p.Headers.Add((name, value));
                    p.Any = true;
                    break;
                case "default-errorfiles":
                    p.DefaultPage = true;
                    p.Any = true;
                    break;
                case "errorfiles" when r[0].Length == 0:
                    return Wrong(r, "'errorfiles' expects <name> as argument");
                case "errorfiles":
                    p.Group = r.Take();
                    p.Any = true;
                    break;
                case "errorfile" or "file" or "lf-file" or "string" or "lf-string" when r[0].Length == 0:
                    string expected = word switch
                    {
                        "string" => "<str>",
                        "lf-string" => "<fmt>",
                        _ => "<file>",
                    };
                    return Wrong(r, $"'{word}' expects {expected} as argument");
                case "errorfile" or "file" or "lf-file":
                    p.Any = true;
                    if (!File(r, p, word, r.Take()))
                    {
                        return false;
                    }

                    break;
                case "string":
                    p.Body = new SampleArgument(ArgumentType.Text, r.Take());
                    p.Any = true;
                    break;
                case "lf-string":
                    p.Any = true;
                    p.Format = r.Format(r.Take(), raw: true);
                    if (p.Format is null)
                    {
                        return false;
                    }

                    break;
                default:
                    r.At--;
                    return true;
            }
        }

        return true;
    }

    private static bool File(ActionReader r, Parts p, string kind, string path)
    {
        byte[] content;
        try
        {
            content = ReferencedFiles.ReadAllBytes(r.Section.Context.FilePath(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            r.HasUnreadableFile = true;
            return Wrong(r, $"error opening file '{path}'{(kind == "errorfile" ? "." : "")}");
        }

        int longest = r.Section.Context.MaxPageSize;
        if (kind == "errorfile")
        {
            p.File = Reply.OfFile(content);
            if (Buoy.Http.ErrorFile.Problem(content, longest) is { } problem)
            {
                return Wrong(r, $"'{path}': {problem}");
            }

            return true;
        }

        if (content.Length > longest)
        {
            return Wrong(r, $"file '{path}' exceeds the buffer size ({content.Length} > {longest})");
        }

        string text = ByteText.Of(content);
        if (kind == "file")
        {
            p.Body = new SampleArgument(ArgumentType.Text, text);
            return true;
        }

        p.Format = r.Format(text, raw: true);
        return p.Format is not null;
    }

    private static bool Build(ActionReader r, Parts p, bool always, out Reply? reply)
    {
        reply = null;
        bool body = p.Body is { Length: > 0 } || p.Format is not null;
        bool page = p.DefaultPage || p.Group is not null || (!always && !p.Any);
        if (page && !StatusTexts.HasPage(p.Status))
        {
            return Wrong(r, $"{(p.Group is null ? "default-errorfiles" : "errorfiles")} has no page for the status "
                + $"{p.Status}.");
        }

        if (p.Group is not null)
        {
            return true;
        }

        if (page || p.File is not null)
        {
            if (p.Headers.Count > 0)
            {
                r.Section.Context.Warning("an errorfile has its own headers, so those of hdr are not sent.");
            }

            reply = p.File;
            return true;
        }

        if (body && p.ContentType is null)
        {
            return Wrong(r, "a body needs its content-type");
        }

        if (body && p.Status is 204 or 304)
        {
            return Wrong(r, $"No body expected for {p.Status} responses");
        }

        if (!body && p.ContentType is not null)
        {
            r.Section.Context.Warning(
                $"the response has no body, so its content-type '{p.ContentType}' is not sent.");
        }

        reply = new Reply
        {
            Status = p.Status, Headers = p.Headers, Body = p.Body, BodyFormat = p.Format,
            ContentType = p.ContentType is null ? null : new SampleArgument(ArgumentType.Text, p.ContentType),
        };
        return true;
    }

    /// <summary>
    /// Defers the lookup of a page in an http-errors section, because that section may be declared later.
    /// </summary>
    private static ReplyAction Late(ActionReader r, Parts p, ReplyAction action)
    {
        if (p.Group is { } name)
        {
            string proxy = r.Section.Name;
            var state = r.Section.State;
            state.Later.Add(_ =>
            {
                if (!state.ErrorGroups.TryGetValue(name, out var pages))
                {
                    action.Reply = new Reply { Status = p.Status };
                    return $"config : Proxy '{proxy}': a response names the http-errors section '{name}', which does "
                        + "not exist.";
                }

                action.Reply = pages.TryGetValue(p.Status, out var page) ? page : new Reply { Status = p.Status };
                return null;
            });
        }

        return action;
    }

    private static bool Wrong(ActionReader r, string error)
    {
        r.Fail(error);
        return false;
    }
}
