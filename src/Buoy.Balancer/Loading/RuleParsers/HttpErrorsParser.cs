using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>The lines of an http-errors section (manual 3.8).</summary>
internal sealed class HttpErrorsParser
{
    private readonly LoadingContext _context;
    private readonly Dictionary<int, Reply> _pages = [];

    public HttpErrorsParser(LoadingContext context, string name)
    {
        _context = context;
        if (name.Length == 0)
        {
            context.Alert("missing name for http-errors section.");
        }
        else if (Units.BadNameCharacter(name) is { } bad)
        {
            context.Alert($"character '{bad}' is not permitted in 'http-errors' name '{name}'.");
        }
        else if (!context.Rules.ErrorGroups.TryAdd(name, _pages))
        {
            context.Alert($"http-errors section '{name}' already exists");
        }
    }

    public void Parse()
    {
        if (_context.Keyword != "errorfile")
        {
            _context.Alert($"unknown keyword '{_context.Keyword}' in 'http-errors' section");
            return;
        }

        string path = _context[2];
        int status = _context.Number(_context[1]);
        if (path.Length == 0)
        {
            _context.Alert("'errorfile' expects a status code, and then the path of a file.");
            return;
        }

        if (!StatusTexts.HasPage(status))
        {
            _context.Alert($"errorfile : status code '{status}' not handled.");
            return;
        }

        try
        {
            byte[] content = ReferencedFiles.ReadUtf8(_context.FilePath(path));
            if (Buoy.Http.ErrorFile.Problem(content, _context.MaxPageSize) is { } problem)
            {
                _context.Alert($"errorfile : '{path}': {problem}");
                return;
            }

            _pages[status] = Reply.OfFile(content);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            _context.Alert($"errorfile : error opening file '{path}'.");
        }
    }
}
