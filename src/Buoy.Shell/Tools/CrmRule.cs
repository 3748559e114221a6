using System.Xml;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>crm_rule(8): checks whether a rule with a date expression is in effect.</summary>
internal sealed class CrmRule(ShellServices services)
{
    private static readonly OptionText Options = new(
        """
        Usage: crm_rule --check --rule=ID [OPTION …]
        Tells whether a rule is in effect. Exit status 0: it is; 110: no longer; 111: not yet.

          -c, --check              tell it
          -r, --rule=ID            the rule; may be repeated
          -d, --date=DATE          at this time instead of now
          -X, --xml-text=XML       in this CIB instead of the cluster's; - is the input
              --output-as=FORMAT   text or xml
              --output-to=DEST     a file instead of the output
              --text-fancy         accepted
          -V, --verbose            accepted
          -$, --version            the version
          -h, --help               this text

        Example:
          crm_rule -c -r office-hours -d '2026-01-05 09:00:00'

        """);

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_rule", Options, services, args, (input, output, error), c =>
        {
            if (!c.Options.Has("check"))
            {
                return c.Misused("No mode operation given");
            }

            List<string> ids = [.. c.Options.All.Where(o => o.Name == "rule").Select(o => o.Value!)];
            if (ids.Count == 0)
            {
                return c.Misused("--check requires use of --rule=");
            }

            DateTimeOffset now = services.Now();
            if (c.Options.Value("date") is { } date)
            {
                if (IsoDateTime.Parse(date, now) is not { } at)
                {
                    c.Misused($"Invalid date specified: '{date}'");
                    return ExitCode.BadData;
                }

                now = at;
            }

            CibDocument cib = Given(c);
            int status = ExitCode.Ok;
            foreach (string id in ids)
            {
                int s = Check(c, cib, id, now);
                if (s != ExitCode.Ok)
                {
                    status = s;
                }
            }

            return status;
        });

    private static CibDocument Given(ToolCall c)
    {
        if (c.Options.Value("xml-text") is not { } text)
        {
            return c.Cib;
        }

        try
        {
            return CibDocument.Parse(text == "-" ? CibFile.ReadToEnd(c.Input) : text);
        }
        catch (Exception e) when (e is XmlException or IOException)
        {
            throw new CibException(ExitCode.BadData, $"Couldn't parse input string: {e.Message}");
        }
    }

    private static int Check(ToolCall c, CibDocument cib, string id, DateTimeOffset now)
    {
        List<XElement> rules = [.. cib.Root.Descendants("rule").Where(r => r.Id == id)];
        if (rules.Count == 0)
        {
            return Fail("Rule not found", ExitCode.NoSuch);
        }

        if (rules is not [var rule])
        {
            return Fail("several rules have this id", ExitCode.Multiple);
        }

        List<XElement> dates = [.. rule.Elements("date_expression")];
        if (dates is not [var when])
        {
            return Fail(dates.Count == 0 ? "expected one date expression, found none"
                : "expected one date expression, found several", ExitCode.Unimplemented);
        }

        bool spec = when.Operation == "date_spec";
        var status = ClusterStatus.Unpack(cib.Root, now);
        int code = ExitCode.Ok;
        if (!RuleQuery.Holds(cib.Root, status, new XElement("rule", when)))
        {
            code = IsPast(when, now) ? ExitCode.Expired : ExitCode.NotYet;
        }

        c.Out.Line($"Rule {id} " + code switch
        {
            ExitCode.Expired => "is expired",
            ExitCode.NotYet => "has not yet taken effect",
            _ => spec ? "satisfies conditions" : "is still in effect",
        });
        c.Out.Add(new XElement("rule-check", new XAttribute("rule-id", id), new XAttribute("rc", code)));
        return code;

        int Fail(string why, int code)
        {
            c.Out.Error($"crm_rule: {id} cannot be checked: {why}");
            return code;
        }
    }

    /// <summary>
    /// For a date expression that is not in effect, returns true if it lies in the past and false if it lies in the
    /// future.
    /// </summary>
    private static bool IsPast(XElement when, DateTimeOffset now)
    {
        if ((string?)when.Element("date_spec")?.Attribute("years") is { } years)
        {
            return int.TryParse(years.Split('-')[^1], out int last) && last < now.Year;
        }

        string? start = (string?)when.Attribute("start");
        return start is null || IsoDateTime.Parse(start, now) <= now;
    }
}
