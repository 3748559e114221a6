using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>errorloc, errorloc302, errorloc303, errorfiles and http-error (manual 4.2).</summary>
internal sealed class ErrorParser(RuleSection section)
{
    private readonly LoadingContext _context = section.Context;

    public void Parse()
    {
        string k = _context.Keyword;
        switch (k)
        {
            case "errorfiles":
                Group();
                break;
            case "http-error":
                HttpError();
                break;
            default:
                Location(k);
                break;
        }
    }

    private void Location(string k)
    {
        if (_context[2].Length == 0)
        {
            _context.Alert($"'{k}' expects a status code, and then a URL.");
            return;
        }

        int status = _context.Number(_context[1]);
        if (!StatusTexts.HasPage(status))
        {
            _context.Alert($"{k} : status code '{status}' not handled.");
            return;
        }

        section.Rules.ReplaceError(status);
        section.Rules.Errors[status] = Reply.Location(k == "errorloc303" ? 303 : 302, _context[2]);
        section.Settings.ErrorFiles.Remove(status);
        section.Settings.HasOwnPage |= status == 503;
    }

    private void Group()
    {
        if (_context[1].Length == 0)
        {
            _context.Alert("errorfiles : expects <name> as argument.");
            return;
        }

        var codes = new List<int>();
        for (int i = 2; i < _context.Words.Count; i++)
        {
            int status = _context.Number(_context[i]);
            if (!StatusTexts.HasPage(status))
            {
                _context.Alert($"errorfiles : status code '{status}' not handled.");
                return;
            }

            codes.Add(status);
        }

        Later(_context[1], codes);
    }

    private void Later(string name, IReadOnlyList<int> codes)
    {
        section.Rules.ErrorGroups.Add(new ErrorGroupReference(name, codes, _context.Place));
        section.Settings.HasOwnPage |= codes.Count == 0 || codes.Contains(503);
    }

    private void HttpError()
    {
        if (_context[1].Length == 0)
        {
            _context.Alert("'http-error' expects status CODE, and then the response.");
            return;
        }

        var reader = new ActionReader(section, _context.Words, 0, "http-error") { Places = SamplePlaces.None };
        if (!ReplyParser.Error(reader, out int status, out var reply, out string? group))
        {
            _context.Alert($"http-error : {reader.Error.TrimEnd('.')}{(reader.HasUnreadableFile ? "." : "")}");
            return;
        }

        if (!reader.Ended)
        {
            _context.Alert($"http-error : unknown keyword '{reader[0]}'.");
            return;
        }

        if (status == 0)
        {
            _context.Alert("'http-error' expects status CODE, and then the response.");
            return;
        }

        if (!StatusTexts.HasPage(status))
        {
            _context.Alert($"http-error: status code '{status}' not handled.");
            return;
        }

        if (group is not null)
        {
            Later(group, [status]);
            return;
        }

        section.Rules.ReplaceError(status);
        section.Rules.Errors[status] = reply ?? StatusTexts.Page(status);
        section.Settings.ErrorFiles.Remove(status);
        section.Settings.HasOwnPage |= status == 503;
    }
}
