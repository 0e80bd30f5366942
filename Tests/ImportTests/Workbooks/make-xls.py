"""Writes orders.xls into the current folder. It needs xlwt 1.3.0."""

from datetime import datetime

import xlwt

book = xlwt.Workbook()
book.dates_1904 = True
# The format shows only the day, but the cells hold the time too.
day = xlwt.easyxf(num_format_str='yyyy"年"m"月"d"日"')
# FreeXL takes this format for a date, because it has the letters M and Y.
money = xlwt.easyxf(num_format_str='#,##0.00 "MYR"')
sheets = {
    "九月": [
        (2025091400000017, "张三", datetime(2025, 9, 14, 8, 30), 129.9),
        (2025091500000023, None, datetime(2025, 9, 15, 23, 59, 59), 45.5),
    ],
    "十月": [(2025100100000031, "Zoë", datetime(2025, 10, 1, 9, 0), 80)],
}
for name, orders in sheets.items():
    sheet = book.add_sheet(name)
    for column, title in enumerate(["订单编号", "客户", "下单时间", "实付金额"]):
        sheet.write(0, column, title)
    for row, (number, customer, time, total) in enumerate(orders, 1):
        sheet.write(row, 0, number)
        if customer:
            sheet.write_merge(row, len(orders), 1, 1, customer)
        sheet.write(row, 2, time, day)
        sheet.write(row, 3, total, money)
book.get_sheet(1).visibility = 1
book.save("orders.xls")
