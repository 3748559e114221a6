using System.Globalization;
using System.Runtime.InteropServices;
using System.Xml.Linq;
using Buoy.Shell.Tools.Frame;
using static Buoy.Scheduler.Model.PacemakerTexts;

namespace Buoy.Shell.Tools;

/// <summary>crm_error(8): explains an exit status of a tool or a return code of Pacemaker's library.</summary>
internal sealed class CrmError(ShellServices services)
{
    private const int LastSystemError = 129;

    /// <summary>Values of errno that Pacemaker's libraries never return.</summary>
    private static readonly int[] Unused = [41, 48, 50, 55, 58, 59, 68, 69, 73, 109, 118, 119];

    private static readonly OptionText Options = new(
        """
        Usage: crm_error [OPTION …] [--] NUMBER …
        Says what an error number means.

          -n, --name               with its name
          -l, --list               all that are known; also without a number
          -X, --exit               they are exit statuses
          -r, --rc                 they are return codes of Pacemaker's library
              --output-as=FORMAT   text or xml
              --output-to=DEST     a file instead of the output
              --text-fancy         accepted
          -V, --verbose            accepted
          -$, --version            the version
          -h, --help               this text

        Example:
          crm_error -X 105

        """);

    /// <summary>The legacy pcmk_err_* codes, each with the index of its return code.</summary>
    private static readonly (int Code, int Own)[] Older =
    [
        (201, 0), (202, 16), (203, 15), (204, 13), (205, 12), (206, 11), (207, 10), (208, 9), (209, 8), (210, 7),
        (212, 6), (213, 5), (214, 4), (215, 3), (216, 2), (217, 1),
    ];

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_error", Options, services, args, (input, output, error), c =>
        {
            bool exit = c.Options.Has("exit"), library = c.Options.Has("rc"), names = c.Options.Has("name");
            if (c.Options.Has("list") || c.Options.Rest.Count == 0)
            {
                List<(int Code, string Name, string Text)> all = [.. exit
                    ? ExitStatuses.Select(e => (e.Code, "CRM_EX_" + e.Name, e.Text)) : List(library)];
                int width = all.Max(e => e.Name.Length) + 1;
                foreach ((int code, string name, string text) in all)
                {
                    PrintCode(c, code, $"{code,5}: {(names ? name.PadRight(width) + " " : "")}{text}", name, text);
                }

                return ExitCode.Ok;
            }

            foreach (string word in c.Options.Rest)
            {
                if (!int.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int n))
                {
                    return c.Misused($"'{word}' is not a number");
                }

                (string name, string text) = exit ? Exit(n) : Code(n, library);
                PrintCode(c, n, names ? $"{name} - {text}" : text, name, text);
            }

            return ExitCode.Ok;
        });

    private static void PrintCode(ToolCall c, int code, string line, string name, string text)
    {
        c.Out.Line(line);
        c.Out.Add(new XElement("result-code", new XAttribute("code", code),
            c.Options.Has("name") ? new XAttribute("name", name) : null, new XAttribute("description", text)));
    }

    private static (string Name, string Text) Exit(int n)
    {
        if (ExitStatuses.FirstOrDefault(e => e.Code == n) is { Name: { } name } known)
        {
            return ("CRM_EX_" + name, known.Text);
        }

        return ("CRM_EX_UNKNOWN", "Unknown exit status");
    }

    private static (string Name, string Text) Code(int n, bool library)
    {
        int own = -1001 - n;
        if (library && own >= 0 && own < ReturnCodes.Length)
        {
            return ("pcmk_rc_" + ReturnCodes[own].Name, ReturnCodes[own].Text);
        }

        if (n == 0)
        {
            return (library ? "pcmk_rc_ok" : "pcmk_ok", "OK");
        }

        return (SystemName(Math.Abs(n)), SystemText(Math.Abs(n)));
    }

    private static IEnumerable<(int Code, string Name, string Text)> List(bool library)
    {
        for (int i = library ? ReturnCodes.Length - 1 : -1; i >= 0; i--)
        {
            yield return (-1001 - i, "pcmk_rc_" + ReturnCodes[i].Name, ReturnCodes[i].Text);
        }

        yield return (0, library ? "pcmk_rc_ok" : "pcmk_ok", "OK");
        for (int n = 1; n <= LastSystemError; n++)
        {
            if (!Unused.Contains(n))
            {
                yield return (n, SystemName(n), SystemText(n));
            }
        }

        if (!library)
        {
            foreach ((int code, int own) in Older)
            {
                yield return (code, "pcmk_err_" + ReturnCodes[own].Name, ReturnCodes[own].Text);
            }
        }
    }

    private static string SystemText(int n)
    {
        if (n > LastSystemError)
        {
            return $"Unknown error {n}";
        }

        return Marshal.GetPInvokeErrorMessage(n);
    }

    /// <summary>
    /// Returns the name of the errno values that scripts meet most often. Others are shown by number.
    /// </summary>
    private static string SystemName(int n) => n switch
    {
        1 => "EPERM", 2 => "ENOENT", 4 => "EINTR", 5 => "EIO", 6 => "ENXIO", 11 => "EAGAIN", 12 => "ENOMEM",
        13 => "EACCES", 16 => "EBUSY", 17 => "EEXIST", 19 => "ENODEV", 22 => "EINVAL", 28 => "ENOSPC", 32 => "EPIPE",
        95 => "ENOTSUP", 107 => "ENOTCONN", 110 => "ETIMEDOUT", 111 => "ECONNREFUSED", 113 => "EHOSTUNREACH",
        _ => $"errno {n}",
    };
}
