using System.Globalization;
using System.Text;
using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>corosync-cmapctl.</summary>
internal sealed class CorosyncCmapCtl(ShellServices services)
{
    private static readonly Dictionary<char, string> s_options = new()
    {
        ['h'] = "h", ['g'] = "g", ['s'] = "s", ['d'] = "d", ['D'] = "D", ['t'] = "t", ['T'] = "T", ['b'] = "b",
        ['q'] = "q",
        ['p'] = "p", ['m'] = "m", ['C'] = "C",
    };

    private const string Usage = """
        Usage: corosync-cmapctl [OPTION …] [PREFIX …]
        Reads and changes the daemon's keys. Without an option it prints those that begin with a PREFIX, or all.

          -g KEY …            prints these keys
          -s KEY TYPE VALUE   sets a key
          -d KEY …            deletes these keys
          -D PREFIX …         deletes each key that begins so
          -t KEY              prints each change of this key
          -T PREFIX           prints each change of a key that begins so
          -p FILE             does what each line says: KEY TYPE VALUE sets, ^KEY deletes, ^^PREFIX deletes all
          -m MAP              icmap has the settings and is the default; stats has the counters
          -C PART             resets counters: knet, totem, ipc, schedmiss or all
          -b                  prints binary values too
          -q                  prints only the value
          -h                  this text

        A TYPE is str, flt, dbl, i8 to i64, u8 to u64, or bin. The VALUE of bin names a file, and - is the input.

        Example:
          corosync-cmapctl -g runtime.config.totem.token

        """;

    /// <summary>corosync-cmapctl(8).</summary>
    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        var options = new OptionReader(args, s_options, "pmC", []);
        if (options.Problem is { } problem)
        {
            error.Write($"corosync-cmapctl: {problem}\n");
            return 1;
        }

        if (options.Has("h"))
        {
            output.Write(Usage);
            return 0;
        }

        string map = options.Value("m") ?? "icmap";
        string? clear = options.Value("C");
        if (UsageError(options, map, clear) is { } wrong)
        {
            error.Write(wrong + "\n");
            return 1;
        }

        return services.WithCluster(error, CorosyncTexts.NoMap, connection =>
        {
            var tool = new MapTool(connection, map, options.Has("b"), options.Has("q"), input, output, error);
            return Dispatch(tool, options, clear, input, output);
        });
    }

    private static string? UsageError(OptionReader options, string map, string? clear)
    {
        if (map is not ("icmap" or "default" or "stats"))
        {
            return $"corosync-cmapctl: -m: expected icmap or stats, found '{map}'";
        }

        if (clear is not (null or "knet" or "totem" or "ipc" or "schedmiss" or "all"))
        {
            return $"corosync-cmapctl: -C: expected knet, totem, ipc, schedmiss or all, found '{clear}'";
        }

        if (options.Has("s") && options.Rest.Count < 3)
        {
            return "corosync-cmapctl: -s: expected KEY TYPE VALUE";
        }

        bool needsKey = options.Has("g") || options.Has("d") || options.Has("D")
            || options.Has("t") || options.Has("T");
        if (needsKey && options.Rest.Count == 0)
        {
            return "Expected key after options";
        }

        return null;
    }

    private int Dispatch(MapTool tool, OptionReader options, string? clear, TextReader input, TextWriter output)
    {
        if (clear is not null)
        {
            return tool.Clear(clear);
        }

        if (options.Has("s"))
        {
            return tool.Set(options.Rest[0], options.Rest[1], options.Rest[2]);
        }

        if (options.Value("p") is { } file)
        {
            return tool.Load(file);
        }

        if (options.Has("d"))
        {
            return options.Rest.Sum(tool.Delete) > 0 ? 1 : 0;
        }

        if (options.Has("D"))
        {
            return options.Rest.Sum(tool.DeletePrefix) > 0 ? 1 : 0;
        }

        if (options.Has("g"))
        {
            return options.Rest.Sum(tool.Get) > 0 ? 1 : 0;
        }

        if (options.Has("t") || options.Has("T"))
        {
            return Track(tool, options, input, output);
        }

        return tool.List(options.Rest);
    }

    /// <summary>Prints changes of the keys until the user types q or the input ends.</summary>
    private int Track(MapTool tool, OptionReader options, TextReader input, TextWriter output)
    {
        string? socket = services.ControlSocket is { } s
            ? Path.Combine(Path.GetDirectoryName(s)!, ServiceProtocol.SocketName) : null;
        var clients = new List<ServiceClient>();
        output.Write("Type \"q\" to finish\n");
        output.Flush();
        foreach (string key in options.Rest)
        {
            if (ServiceClient.TryConnect(socket) is not { } client)
            {
                continue;
            }

            clients.Add(client);
            client.TrackMap(key, options.Has("T"));
            _ = Threads.Start("cmap", () =>
            {
                while (client.Read(out var e))
                {
                    if (e.Kind == ServiceProtocol.MapChange)
                    {
                        lock (output)
                        {
                            tool.PrintChange(e.Map);
                        }
                    }
                }
            });
        }

        int c;
        do
        {
            c = input.Read();
        }
        while (c is not (-1 or 'q'));

        clients.ForEach(client => client.Dispose());
        return 0;
    }

    /// <summary>The operations of one corosync-cmapctl run, with its connection and its display options.</summary>
    private sealed class MapTool(
        ControlConnection connection, string map, bool binary, bool quiet, TextReader input, TextWriter output,
        TextWriter error)
    {
        /// <summary>Prints all keys, or the keys with these prefixes. Returns 1 if a prefix matches no key.</summary>
        public int List(List<string> prefixes)
        {
            int status = 0;
            List<string> wanted = prefixes.Count == 0 ? [""] : prefixes;
            foreach (string prefix in wanted)
            {
                var entries = Entries(prefix);
                entries.ForEach(Print);
                if (entries.Count == 0)
                {
                    status = 1;
                }
            }

            return status;
        }

        public int Get(string key)
        {
            if (Entries(key).FirstOrDefault(e => e.Key == key) is not { } entry)
            {
                error.Write($"Can't get key {key}. Error CS_ERR_NOT_EXIST\n");
                return 1;
            }

            Print(entry);
            return 0;
        }

        public int Set(string key, string type, string text)
        {
            if (type is not ("i8" or "u8" or "i16" or "u16" or "i32" or "u32" or "i64" or "u64" or "flt" or "dbl"
                or "str"
                or "bin"))
            {
                error.Write($"Unknown type {type}\n");
                return 1;
            }

            string value = text;
            if (type == "bin")
            {
                try
                {
                    value = Convert.ToHexString(text == "-" ? Encoding.UTF8.GetBytes(input.ReadToEnd())
                        : InputFile.ReadBytes(text));
                }
                catch (Exception e) when (e is IOException or UnauthorizedAccessException)
                {
                    error.Write($"Can't open input file: {Reason(e)}\n");
                    return 1;
                }
            }
            else if (type[0] is 'i' or 'u' && !decimal.TryParse(
                text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _))
            {
                error.Write($"{text} is not valid {type} type value\n");
                return 1;
            }

            try
            {
                connection.Call(ControlCommand.MapSet, null, ("map", map), ("key", key), ("type", type),
                    ("value", value));
                return 0;
            }
            catch (CibException e) when (e.Message == "CS_ERR_INVALID_PARAM")
            {
                error.Write(type[0] is 'i' or 'u'
                    ? $"{text} is not valid {type} integer\n" : $"{text} is not valid {type} type value\n");
                return 1;
            }
            catch (CibException e)
            {
                error.Write($"Failed to set key {key}. Error {e.Message}\n");
                return 1;
            }
        }

        public int Delete(string key)
        {
            try
            {
                connection.Call(ControlCommand.MapDelete, null, ("map", map), ("key", key));
                return 0;
            }
            catch (CibException e)
            {
                error.Write($"Can't delete key {key}. Error {e.Message}\n");
                return 1;
            }
        }

        public int DeletePrefix(string prefix) => Entries(prefix).Sum(e => Delete(e.Key)) > 0 ? 1 : 0;

        public int Clear(string what)
        {
            try
            {
                connection.Call(
                    ControlCommand.MapSet, null, ("map", "stats"), ("key", "stats.clear." + what), ("type", "u32"),
                        ("value", "1"));
                return 0;
            }
            catch (CibException e)
            {
                error.Write($"Failed to set key stats.clear.{what}. Error {e.Message}\n");
                return 1;
            }
        }

        /// <summary>
        /// Applies a file of settings. As in Corosync, a file that cannot be opened is reported, but the exit status is
        /// 0.
        /// </summary>
        public int Load(string file)
        {
            string[] lines;
            try
            {
                lines = InputFile.ReadLines(file);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                error.Write($"Couldn't open file.: {Reason(e)}\n");
                return 0;
            }

            int status = 0;
            foreach (string line in lines)
            {
                string[] words = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
                if (words.Length == 0 || words[0][0] == '#')
                {
                    continue;
                }

                if (words[0].StartsWith("^^", StringComparison.Ordinal))
                {
                    status |= DeletePrefix(words[0][2..]);
                }
                else if (words[0][0] == '^')
                {
                    status |= Delete(words[0][1..]);
                }
                else if (words.Length < 3)
                {
                    error.Write($"{words[0]}: expected a type and a value after the key\n");
                    status = 1;
                }
                else
                {
                    status |= Set(words[0], words[1], words[2]);
                }
            }

            return status;
        }

        public void PrintChange((int Event, string Key, string Type, string Value) change)
        {
            output.Write(change.Event switch { 0 => "create> ", 1 => "modify> ", _ => "delete> " });
            Print(new MapEntry(change.Key, change.Type, change.Value));
            output.Flush();
        }

        private void Print(MapEntry entry)
        {
            string value = entry.Type switch
            {
                "flt" or "dbl" => double.Parse(entry.Value, CultureInfo.InvariantCulture)
                    .ToString("F6", CultureInfo.InvariantCulture),
                "bin" => binary ? Bytes(entry.Value) : "",
                _ => entry.Value,
            };
            if (quiet)
            {
                output.Write($"{value}\n");
            }
            else if (entry.Type == "bin" && !binary)
            {
                output.Write($"{entry.Key} (bin)\n");
            }
            else
            {
                output.Write($"{entry.Key} ({entry.Type}) = {value}\n");
            }
        }

        private static string Bytes(string hex) => string.Concat(Convert.FromHexString(hex).Select(b =>
            b is >= 0x20 and < 0x7F ? $"{(char)b}" : $"\\x{b:x2}"));

        private static string Reason(Exception e)
        {
            if (e is FileNotFoundException or DirectoryNotFoundException)
            {
                return "No such file or directory";
            }

            if (e is UnauthorizedAccessException)
            {
                return "Permission denied";
            }

            return e.Message;
        }

        private List<MapEntry> Entries(string prefix) => JsonSerializer.Deserialize(
            connection.Call(ControlCommand.MapList, null, ("map", map), ("prefix", prefix)),
            ControlJson.Default.ListMapEntry) ?? [];
    }
}
