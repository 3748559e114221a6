using System.Runtime.InteropServices;
using SQLitePCL;

namespace Buoy.Features.Traffic.History;

/// <param name="code">SQLite's primary result code, or 0 if the library is missing.</param>
internal sealed class DatabaseException(int code, string message) : IOException(message)
{
    public bool IsDamage => code is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB;
}

/// <summary>A file of the machine's SQLite, for one thread. Its methods throw <see cref="DatabaseException"/>.
/// </summary>
internal sealed class Database : IDisposable
{
    private const string Library = "libsqlite3.so.0";

    private static readonly Lazy<bool> IsLoaded = new(Load);

    private readonly sqlite3 _handle;

    public Database(string path)
    {
        if (!IsLoaded.Value)
        {
            throw new DatabaseException(0, $"{Library} cannot be loaded: it needs the package libsqlite3-0 (Debian, "
                + "Ubuntu) or sqlite-libs (Fedora, RHEL), and then a restart of Buoy");
        }

        int result = raw.sqlite3_open(path, out _handle);
        if (result != raw.SQLITE_OK)
        {
            _handle.Dispose();
            throw new DatabaseException(result, raw.sqlite3_errstr(result).utf8_to_string());
        }
    }

    /// <summary>The number of rows that the last statement has changed.</summary>
    public int Changes => raw.sqlite3_changes(_handle);

    /// <param name="values">For the parameters: numbers as long, bytes, or null.</param>
    public void Run(string sql, params object?[] values) => _ = Query(sql, static _ => 0, values).Count();

    /// <summary>Returns the first column of the first row, or null if there is none or it is NULL.</summary>
    public long? Number(string sql, params object?[] values) => Query(
        sql, static row => row.IsNull(0) ? null : (long?)row.Number(0), values).FirstOrDefault();

    public IEnumerable<T> Query<T>(string sql, Func<Row, T> read, params object?[] values)
    {
        Check(raw.sqlite3_prepare_v2(_handle, sql, out var statement));
        using (statement)
        {
            foreach (var (i, value) in values.Index())
            {
                Check(value switch
                {
                    null => raw.sqlite3_bind_null(statement, i + 1),
                    byte[] bytes => raw.sqlite3_bind_blob(statement, i + 1, bytes),
                    _ => raw.sqlite3_bind_int64(statement, i + 1, (long)value),
                });
            }

            while (Check(raw.sqlite3_step(statement)) == raw.SQLITE_ROW)
            {
                yield return read(new(statement));
            }
        }
    }

    public void InTransaction(Action work)
    {
        Run("BEGIN");
        try
        {
            work();
            Run("COMMIT");
        }
        finally
        {
            // After some errors SQLite has rolled back by itself.
            if (raw.sqlite3_get_autocommit(_handle) == 0)
            {
                _ = raw.sqlite3_exec(_handle, "ROLLBACK");
            }
        }
    }

    public void Dispose() => _handle.Dispose();

    /// <summary>The provider asks for libsqlite3.so, which only the packages for developers have.</summary>
    private static bool Load()
    {
        if (!NativeLibrary.TryLoad(Library, out nint library))
        {
            return false;
        }

        NativeLibrary.SetDllImportResolver(typeof(SQLite3Provider_sqlite3).Assembly, (_, _, _) => library);
        raw.SetProvider(new SQLite3Provider_sqlite3());
        return true;
    }

    private int Check(int result) => result is raw.SQLITE_OK or raw.SQLITE_ROW or raw.SQLITE_DONE
        ? result : throw new DatabaseException(result, raw.sqlite3_errmsg(_handle).utf8_to_string());

    internal readonly struct Row(sqlite3_stmt statement)
    {
        public bool IsNull(int column) => raw.sqlite3_column_type(statement, column) == raw.SQLITE_NULL;

        public long Number(int column) => raw.sqlite3_column_int64(statement, column);

        public byte[]? Bytes(int column) =>
            IsNull(column) ? null : raw.sqlite3_column_blob(statement, column).ToArray();
    }
}
