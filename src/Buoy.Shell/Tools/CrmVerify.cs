using System.Xml;
using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Shell.Configure;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>crm_verify(8). It exits with 0 if the configuration is valid, and with 78 if it is not.</summary>
internal sealed class CrmVerify(ShellServices services)
{
    private static readonly OptionText Options = new(
        """
        Usage: crm_verify -L|-x FILE|-X XML|-p [OPTION …]
        Checks a configuration: its structure, and what in it cannot be meant.

          -L, --live-check         that of the running cluster
          -x, --xml-file=FILE      one in a file
          -p, --xml-pipe           one on the input
          -X, --xml-text=XML       one given here
          -S, --save-xml=FILE      write what was checked to a file
          -V, --verbose            tell what is wrong; twice: also what may be
          -Q, --quiet              accepted
              --output-as=FORMAT   text or xml
              --output-to=DEST     a file instead of the output
              --text-fancy         accepted
          -$, --version            the version
          -h, --help               this text

        Example:
          crm_verify -L -V

        """);

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error) =>
        ToolCall.Run("crm_verify", Options, services, args, (input, output, error), c =>
        {
            (CibDocument? cib, int status) = Given(c);
            return cib is null ? status : Check(c, cib);
        });

    private static (CibDocument? Cib, int Status) Given(ToolCall c)
    {
        string? file = c.Options.Value("xml-file"), text = c.Options.Value("xml-text");
        string from = InputDescription(file, text);
        try
        {
            if (text is null && file is not null)
            {
                text = CibFile.ReadText(file, InputFile.OpenRead);
            }
            else if (text is null && c.Options.Has("xml-pipe"))
            {
                text = CibFile.ReadToEnd(c.Input);
            }

            if (text is not null)
            {
                return (CibDocument.Parse(text), 0);
            }

            if (c.Options.Has("live-check"))
            {
                return (c.Source.Query(), 0);
            }

            c.Misused("expected what to check: -L for the cluster, -x FILE, -X XML, or -p for the input");
            return (null, ExitCode.Error);
        }
        catch (Exception e) when (e is XmlException or IOException or UnauthorizedAccessException)
        {
            bool isMissing = e is FileNotFoundException or DirectoryNotFoundException;
            c.Misused($"Couldn't parse input {from}{(isMissing ? "" : $"\n{e.Message}")}");
            return (null, ExitCode.Error);
        }
        catch (CibException e) when (e.Status == ExitCode.NotConnected)
        {
            c.Misused("CIB query failed: Input file not available");
            return (null, ExitCode.NoInput);
        }
        catch (CibException e)
        {
            c.Misused($"Couldn't parse input {from}");
            c.Out.Log(e.Message);
            return (null, ExitCode.Error);
        }
    }

    private static string InputDescription(string? file, string? text)
    {
        if (file is not null)
        {
            return $"file: {file}";
        }

        return text is not null ? $"string: {text}" : "";
    }

    private static int Check(ToolCall c, CibDocument cib)
    {
        var found = new List<string>();
        found.AddRange(cib.Validate().Select(p => $"(configuration) \terror: {p}"));
        found.AddRange(new ClusterChecks(cib, withState: cib.Root.Element("status") is not null).Find());
        bool errors = found.Exists(f => f.Contains("\terror:", StringComparison.Ordinal));
        if (c.Options.Value("save-xml") is { } file)
        {
            File.WriteAllText(file, cib.ToXml());
        }

        if (found.Count == 0)
        {
            return ExitCode.Ok;
        }

        int verbose = c.Options.All.Count(o => o.Name == "verbose");
        foreach (string line in found.Where(f => verbose > 1
            || (verbose == 1 && f.Contains("\terror:", StringComparison.Ordinal))))
        {
            c.Out.Log(line);
        }

        string hint = verbose > 0 ? "" : "; -V lists them";
        c.Out.Log($"{ClusterChecks.Conclusion(errors)}{hint}");
        return ExitCode.Invalid;
    }
}
