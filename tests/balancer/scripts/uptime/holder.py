"""A web server that writes each request to `seen`, and holds it while `hold` exists. /now is not held."""
import asyncio
import os


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    if request := await reader.read(9999):
        path, address = request.split()[1].decode(), writer.get_extra_info("sockname")[0]
        with open("seen", "a") as seen:
            print(path, address, file=seen)
        while path != "/now" and os.path.exists("hold"):
            await asyncio.sleep(0.05)
        writer.write(f"HTTP/1.0 200 OK\r\n\r\n{address}\n".encode())
    writer.close()


async def main() -> None:
    await (await asyncio.start_server(serve, "0.0.0.0", 9000)).serve_forever()


asyncio.run(main())
